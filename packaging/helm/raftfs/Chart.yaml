# SPDX-License-Identifier: Apache-2.0
apiVersion: v2
name: raftfs
description: A small replicated filesystem whose directories are volumes for pods
type: application
version: 2.0.0
appVersion: 2.0.0
kubeVersion: ">= 1.27.0-0"
keywords: [filesystem, raft, storage]
