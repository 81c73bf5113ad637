#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Lists the contents of the package and the archive in BUILD, as SPDX 2.3 in JSON.

usage: packaging/sbom.py BUILD VERSION [ARCH]

The libraries are those that the linker has read, and their versions come from dpkg. So this
must run directly after the build, as it does in `make sbom`. With ARCH, the libraries
are those of a cross build, in BUILD/sysroot.
"""
import functools
import hashlib
import io
import json
import re
import subprocess
import sys
import tarfile
import time
from pathlib import Path
from typing import Any
from urllib.parse import quote

Element = dict[str, Any]

# The linker does not see a library that consists of headers.
HEADER_LIBRARIES = ["usr/include/uthash.h"]


def output(*command: str) -> str:
    return subprocess.check_output(command, text=True).strip()


def spdx_id(name: str) -> str:
    return "SPDXRef-" + re.sub(r"[^A-Za-z0-9.]", "-", name)


def checksums(data: bytes) -> list[Element]:
    return [{"algorithm": name.upper(), "checksumValue": hashlib.new(name, data).hexdigest()}
            for name in ("sha1", "sha256")]


def regular_files(tar: bytes) -> dict[str, bytes]:
    with tarfile.open(fileobj=io.BytesIO(tar)) as archive:
        return {"./" + member.name.removeprefix("./"): file.read() for member in archive
                if not member.issym() and (file := archive.extractfile(member))}


def linker_inputs(listing: Path, root: Path) -> list[Path]:
    """Returns the files of the system that a --dependency-file names."""
    names = re.findall(r"^(.*/sysroot/root)?/((?:usr/(?:local/)?)?lib.*):$", listing.read_text(),
                       re.MULTILINE)
    return sorted({Path(root if sysroot else "/", name).resolve() for sysroot, name in names})


@functools.cache
def library_of(file: Path, root: Path) -> Element:
    """Describes the Debian package that has installed the file."""
    query = ["dpkg-query", f"--admindir={root / 'var/lib/dpkg'}"]
    path = f"/{file.relative_to(root)}"
    # Debian knows a file under /lib or under /usr/lib, although both are one directory.
    found = subprocess.run([*query, "--search", path, path.removeprefix("/usr")],
                           capture_output=True, text=True).stdout
    if not found:
        sys.exit(f"sbom.py: {file} is in no Debian package, so its version is unknown")
    name, version, arch, source, source_version = output(
        *query, "--show", "--showformat",
        "${Package} ${Version} ${Architecture} ${source:Package} ${source:Version}",
        found.split(": ")[0]).split()
    purl = (f"pkg:deb/debian/{quote(name)}@{quote(version, safe=':')}"
            f"?arch={arch}&distro=debian-12&upstream={quote(source)}")
    return {
        "SPDXID": spdx_id(name),
        "name": name,
        "versionInfo": version,
        "supplier": "Organization: Debian",
        "downloadLocation": "NOASSERTION",
        "filesAnalyzed": False,
        "sourceInfo": f"built package from: {source} {source_version}",
        "licenseDeclared": "NOASSERTION",
        "licenseComments": f"See licenses/{source}.copyright in the archive.",
        "primaryPackagePurpose": "LIBRARY",
        "externalRefs": [{"referenceCategory": "PACKAGE-MANAGER", "referenceType": "purl",
                          "referenceLocator": purl}],
    }


def origin() -> str:
    if not Path(".git").exists():
        return "built from sources without a git history"
    return "built from commit " + output("git", "describe", "--always", "--dirty", "--abbrev=40",
                                         "--exclude=*")


class Contents:
    """The packages, files and relationships of an SPDX document."""

    def __init__(self, version: str, root: Path) -> None:
        self.version = version
        self.root = root
        self.packages: dict[str, Element] = {}
        self.files: list[Element] = []
        self.relationships: set[tuple[str, str, str]] = set()

    def add_library(self, artifact: str, file: Path) -> str:
        library = library_of(file, self.root)
        ref: str = library["SPDXID"]
        self.packages[ref] = library
        self.relationships.add((artifact, "CONTAINS", ref))
        return ref

    def add_file(self, artifact: str, name: str, data: bytes) -> str:
        ref = spdx_id(f"file-{len(self.files)}")
        self.files.append({"SPDXID": ref, "fileName": name, "checksums": checksums(data)})
        self.relationships.add((artifact, "CONTAINS", ref))
        return ref

    def add_package(self, path: Path, files: dict[str, bytes]) -> str:
        ref = spdx_id(path.name)
        hashes = "".join(sorted(hashlib.sha1(data).hexdigest() for data in files.values()))
        self.packages[ref] = {
            "SPDXID": ref,
            "name": "raftfs",
            "versionInfo": self.version,
            "packageFileName": path.name,
            "downloadLocation": "NOASSERTION",
            "sourceInfo": origin(),
            "licenseDeclared": "Apache-2.0",
            "checksums": checksums(path.read_bytes()),
            "filesAnalyzed": True,
            "packageVerificationCode": {
                "packageVerificationCodeValue": hashlib.sha1(hashes.encode()).hexdigest()},
        }
        self.relationships.add(("SPDXRef-DOCUMENT", "DESCRIBES", ref))
        return ref

    def add_artifact(self, path: Path, tar: bytes, listings: Path) -> None:
        """Adds a file of the release. Each binary in it must be a program or a copied library."""
        files = regular_files(tar)
        artifact = self.add_package(path, files)
        inputs = {listing.stem: linker_inputs(listing, self.root)
                  for listing in listings.glob("*.inputs")}
        shared = {file.read_bytes(): file
                  for linked in inputs.values() for file in linked if ".so" in file.suffixes}
        for header in HEADER_LIBRARIES:
            self.add_library(artifact, self.root / header)
        for name, data in sorted(files.items()):
            ref = self.add_file(artifact, name, data)
            if not data.startswith(b"\x7fELF"):
                continue
            if data in shared:
                self.relationships.add(
                    (ref, "EXPANDED_FROM_ARCHIVE", self.add_library(artifact, shared[data])))
            elif Path(name).name in inputs:
                self.relationships.update(
                    (ref, "STATIC_LINK", self.add_library(artifact, file))
                    for file in inputs[Path(name).name] if file.suffix == ".a")
            else:
                sys.exit(f"sbom.py: the origin of {name} in {path} is unknown. "
                         "Type make clean, and build again.")

    def document(self, name: str, created: float) -> Element:
        body = {
            "packages": list(self.packages.values()),
            "files": self.files,
            "relationships": [
                {"spdxElementId": subject, "relationshipType": kind, "relatedSpdxElement": target}
                for subject, kind, target in sorted(self.relationships)],
        }
        # SPDX suggests this prefix for authors without a website. Nothing is published there.
        digest = hashlib.sha256(json.dumps(body).encode()).hexdigest()
        return {
            "spdxVersion": "SPDX-2.3",
            "dataLicense": "CC0-1.0",
            "SPDXID": "SPDXRef-DOCUMENT",
            "name": name,
            "documentNamespace": f"https://spdx.org/spdxdocs/{name}-{digest}",
            "creationInfo": {"created": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(created)),
                             "creators": [f"Tool: raftfs-sbom-{self.version}"]},
            **body,
        }


def main(build: Path, version: str, cross_arch: str = "") -> None:
    arch = cross_arch or output("dpkg", "--print-architecture")
    name = f"raftfs-{version}-linux-{arch}"
    package, archive = build / f"raftfs_{version}_{arch}.deb", build / f"{name}.tar.gz"
    if not (package.exists() and archive.exists()):
        sys.exit(f"sbom.py: {package} or {archive} is missing. Type: make sbom")
    contents = Contents(version, (build / "sysroot/root").resolve() if cross_arch else Path("/"))
    contents.add_artifact(package, subprocess.check_output(["dpkg-deb", "--fsys-tarfile", package]),
                          build / "deb")
    contents.add_artifact(archive, archive.read_bytes(), build / "dist")
    with tarfile.open(archive) as tar:
        commit_time = tar.getmember(name).mtime
    result = build / f"{name}.spdx.json"
    result.write_text(json.dumps(contents.document(name, commit_time), indent=1) + "\n")
    print(result)


if __name__ == "__main__":
    if len(sys.argv) not in (3, 4):
        sys.exit(__doc__)
    main(Path(sys.argv[1]), *sys.argv[2:])
