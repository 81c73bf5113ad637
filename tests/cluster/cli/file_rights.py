# SPDX-License-Identifier: Apache-2.0
"""The cases of file_rights.sh. n2 hides the history, and n3 cannot see its callers.

No output may have the word "secret", which is in all names and contents that are out of reach.
"""
import fcntl
import json
import os
import stat
import struct
import time
from contextlib import ExitStack

import ioctls
from callers import (ALICE, BOB, CONTAINER_ROOT, NESTED_ROOT, RAFTFSCTL, ROOT, WEAK_ROOT, bound,
                     expect, shell)
from cases import CLUSTER, NODES, Wrong, error_of, fork, join, play_all, wait_for
from takeover_client import opened
from tunnel_client import BEGIN, COMMIT, MAKE, Tunnel, step

N1, N2, N3 = NODES
DENIED = "Permission denied|not permitted"


def discreet(output):
    if "secret" in output:
        raise Wrong(f"a secret is shown: {output}")
    return output


def state_of(top):
    """Describe all below a directory, except for times and inode numbers."""
    state = {}
    for path in top.rglob("*"):
        st = path.lstat()
        state[str(path.relative_to(top))] = (
            stat.filemode(st.st_mode), st.st_uid, st.st_gid,
            path.read_text() if stat.S_ISREG(st.st_mode) else None,
            [os.getxattr(path, name) for name in os.listxattr(path, follow_symlinks=False)])
    return state


def expect_state(top, wanted):
    expect(f"the differences in {top}",
           [(name, got, wanted.get(name)) for name, got in (dict.fromkeys(wanted) |
                                                            state_of(top)).items()
            if got != wanted.get(name)], [])


def end_version():
    """Return the number of a version that has the present state, once the next one has begun."""
    def present():
        (N1 / "marker").touch()
        return json.loads(N1.ctl("history", "--json", "/marker"))[-1]["version"]

    version = present()
    time.sleep(1 - time.time() % 1)  # only to poll less
    wait_for("the next version begins", lambda: present() > version)
    return version


def source_of(d, script):
    local = CLUSTER / f"source.{d}"
    local.mkdir(exist_ok=True)
    shell(local, script)
    return local


# --- The kernel is the oracle ---------------------------------------------------

FIXTURE = """
mkdir open closed blind listed drop group acl sticky setgid
for d in *; do echo old >$d/f; mkdir $d/d; chmod 666 $d/f; done
cd open
for f in own read write group banned acl setuid setgid; do echo old >$f; done
mkdir shut; chmod 0 shut; ln -s ../closed/f link; ln -s made dangling
chown 1234 own; chmod 600 own; chmod 644 read; chmod 622 write
chgrp 2000 group banned setgid; chmod 660 group; chmod 606 banned
chmod 600 acl; setfacl -m u:1235:rw acl; chmod 4777 setuid; chmod 2666 setgid
cd ..
chown 1234 sticky/f closed; chgrp 2000 group setgid
chmod 777 open; chmod 700 closed acl; chmod 711 blind; chmod 744 listed; chmod 733 drop
chmod 770 group; chmod 1777 sticky; chmod 2777 setgid; setfacl -m u:1235:rwx,d:g:2000:rw acl
"""
CALLS = """
cd "$1"; umask 027
dirs='open closed blind listed drop group acl sticky setgid'
files='own read write group banned acl setuid setgid link'
try() { out=$("$@" 2>/dev/null) && echo "$* gives $out" || echo "$* fails"; }
for d in $dirs; do
    try do_stat $d; try do_ls $d; try do_get $d/f; try do_stat $d/f; try do_set $d/new
    try do_mkdir $d/made.d; try do_rm $d/f; try do_rm $d/d
done
for f in $files; do try do_get open/$f; try do_set open/$f; done
try do_set open/dangling; try do_stat open/shut; try do_rm open/shut; try do_rm open/link
"""
BY_KERNEL = """
do_stat() { stat -c 'uid: %u' "$1" >/dev/null; }; do_ls() { LC_ALL=C ls "$1"; }
do_get() { cat "$1"; }; do_set() { echo new >"$1"; }; do_mkdir() { mkdir "$1"; }
do_rm() { unlink "$1" || rmdir "$1"; }
"""
BY_COMMAND = """
do_stat() { "$0" stat "$1" >/dev/null; }; do_ls() { "$0" ls "$1"; }
do_get() { "$0" get "$1"; }; do_set() { "$0" set "$1" new; }; do_mkdir() { "$0" mkdir "$1"; }
do_rm() { "$0" rm "$1"; }
"""


def commands_do_what_system_calls_do(d, caller, node):
    results = []
    for name, functions in ("kernel", BY_KERNEL), ("command", BY_COMMAND):
        (node / d / name).mkdir()
        shell(node / d / name, FIXTURE)
        results.append(caller.attempt("sh", "-c", functions + CALLS, RAFTFSCTL,
                                      node / d / name).stdout.splitlines())
    expect("a read", "do_get open/read gives old" in results[0], True)
    expect("the differences", sorted(set(results[0]) ^ set(results[1])), [])
    expect_state(node / d / "command", state_of(node / d / "kernel"))


def old_versions_are_those_of_the_history_directory(d):
    top = N1 / d
    shell(top, """
        mkdir shut gone; for f in own other given deleted shut/f gone/f; do echo old >$f; done
        chown 1234 own given deleted shut/f gone/f""")
    version = end_version()
    ROOT.ctl("tag", top, "all")
    shell(top, "chown 1235 given; chmod 700 shut gone; rm -r deleted gone; echo new >own")
    for caller in ALICE, BOB, NESTED_ROOT:
        for name in "own", "other", "given", "deleted", "shut/f", "gone/f":
            for when, old in (version, N1 / f".raftfs/history/{version}" / d), \
                             ("all", N1 / ".raftfs/tags/all"):
                expect(f"{caller}: show {name}@{when}",
                       caller.attempt(RAFTFSCTL, "show", f"{top / name}@{when}").stdout,
                       caller.attempt("cat", old / name).stdout)
    ALICE.ctl("show", f"{top}/own@{version}", says="^old\n")
    ALICE.ctl("history", top / "deleted", says="deleted")
    for command, end in ("history", ""), ("show", f"@{version}"), ("show", "@all"):
        expect(f"{command} of a name that a closed directory had",
               BOB.ctl(command, f"{top}/gone/f{end}", code=1).replace("gone/f", "gone/x"),
               BOB.ctl(command, f"{top}/gone/x{end}", code=1))
    N1.ctl("tag", "remove", "all")


def apply_changes_only_what_the_user_could(d):
    top = N1 / d
    local = source_of(d, "echo new >f; mkdir sub; echo new >sub/f; chmod 4755 f")
    shell(top, """
        mkdir own other sticky deep group acl; mkdir deep/x; touch sticky/f deep/x/secret
        chown 1234 own deep; chmod 1777 sticky; chmod 700 deep/x
        chgrp 2000 group; chmod 770 group; setfacl -m u:1235:rwx acl""")
    before = state_of(top)
    for name in "other", "sticky", "deep", "group", "acl", "new":
        for option in "--yes", "--dry-run":
            discreet(ALICE.ctl("apply", option, local, top / name, code=1, says=DENIED))
    WEAK_ROOT.ctl("apply", local, top / "own", code=1, says=DENIED)
    expect_state(top, before)
    for caller, name, uid in (NESTED_ROOT, "own/made", 1234), (ALICE, "own", 1234), \
                             (BOB, "group", 1235), (BOB, "acl", 1235):
        if caller is NESTED_ROOT:
            caller.ctl("apply", source_of(f"{d}.own", "echo new >f; chown -R 1234:1234 ."),
                       top / name)
        else:
            caller.ctl("apply", local, top / name)
        expect(f"the file of {caller}", state_of(top / name)["f"][1:4], (uid, uid, "new\n"))
        expect("its setuid bit", (top / name / "f").stat().st_mode & stat.S_ISUID, 0)


def restore_changes_only_what_the_user_could(d):
    top = N1 / d
    shell(top, """
        mkdir own mixed regrouped; for f in own/f mixed/f mixed/other loose; do echo old >$f; done
        chown -R 1234:1234 own mixed loose; chown 0 mixed/other; chown 1234:2000 regrouped""")
    version = end_version()
    shell(top, "for f in own/f mixed/f loose; do echo new >$f; done; chgrp 1234 regrouped")
    before = state_of(top)
    for caller, name in (BOB, "own"), (BOB, "own/f"), (ALICE, "mixed"), (ALICE, "loose"), \
                        (ALICE, "regrouped"), (WEAK_ROOT, "own"):
        caller.ctl("restore", f"{top / name}@{version}", code=1, says=DENIED)
    expect_state(top, before)
    ALICE.ctl("restore", f"{top}/own@{version}")
    ALICE.ctl("restore", "--except", top / "mixed/other", f"{top}/mixed@{version}")
    expect("the files", shell(top, "cat own/f mixed/f"), "old\nold\n")


def tags_belong_to_their_makers(d):
    top = N1 / d
    shell(top, """
        mkdir own partly other; touch own/f partly/f; chmod 600 partly/f; chown -R 1234 own
        chown 1234 partly; chmod 777 other""")
    for name in "partly", "other":
        ALICE.ctl("tag", top / name, "refused", code=1, says=DENIED)
    ALICE.ctl("tag", top / "own", "mine")
    listing = ALICE.ctl(N1.mount, "tag", "list", says="mine")
    ROOT.ctl("tag", top / "other", "a-secret-with-a-long-name")
    expect("the list of alice", ALICE.ctl(N1.mount, "tag", "list"), listing)
    expect("the list of bob", BOB.ctl(N1.mount, "tag", "list"), "")
    BOB.ctl(N1.mount, "tag", "remove", "mine", code=1)
    ALICE.ctl(N1.mount, "tag", "remove", "a-secret-with-a-long-name", code=1)
    ALICE.ctl(N1.mount, "tag", "remove", "mine")
    N1.ctl("tag", "remove", "a-secret-with-a-long-name")


def events_until_the_end(caller, path, change):
    """Return what `log` and a watch show of the changes, the last of which is "the-end"."""
    since = N1.status("applied")
    change()
    lines = [caller.ctl("log", path, "--count", "1000")]
    with caller.started(RAFTFSCTL, "watch", path, "--since", since) as watch:
        for line in watch.stdout:
            lines.append(line)
            if "the-end" in line:
                return lines[0], "".join(lines[1:])
    raise Wrong(f"the watch has ended: {lines}")


def events_are_those_of_directories_that_the_user_can_list(d):
    top = N1 / d
    shell(top, "mkdir -m 700 shut gone; mkdir -m 711 blind; mkdir -m 750 group; chgrp 2000 group")
    for caller in ALICE, NESTED_ROOT, BOB:
        for output in events_until_the_end(caller, top, lambda: shell(top, """
                mkdir -p -m 700 gone; touch shut/secret blind/secret gone/secret group/member
                mv shut/secret public; mv public blind/secret2; rm -r gone; touch the-end""")):
            expect(f"{caller} sees", ("public" in discreet(output), "member" in output),
                   (True, caller is BOB))
    for command in "log", "watch":
        ALICE.ctl(command, top / "shut/x", code=1, says=DENIED)


def locks_are_those_of_files_that_the_user_can_open(d):
    top = N1 / d
    shell(top, """
        mkdir -m 711 blind; touch public blind/secret private-secret; chmod 600 private-secret""")
    with ExitStack() as files:
        for name in "public", "blind/secret", "private-secret":
            fcntl.flock(files.enter_context(open(top / name, "rb")), fcntl.LOCK_EX)
        ROOT.ctl("locks", top, says="(?s)python.*secret")
        for words in ("locks", top), (N1.mount, "locks", "--json"):
            expect("the program", "python" in discreet(ALICE.ctl(*words, says="public")), False)


def only_root_sets_limits(d):
    top = N1 / d
    os.chown(top, 1234, 1234)
    for caller in ALICE, NESTED_ROOT:
        caller.ctl("limits", top, "--bytes", "1M", code=1, says=DENIED)
    ROOT.ctl("limits", top, "--bytes", "1M")
    for caller in ALICE, WEAK_ROOT, CONTAINER_ROOT:
        caller.ctl("limits", top, "--bytes", "none", code=1)
    ALICE.ctl("limits", top, says="bytes: 1 MiB")


def reloads_are_those_of_paths_that_the_user_reaches(d):
    top = N1 / d
    shell(top, "mkdir -m 700 shut; mkdir shut/secret public")
    watch = RAFTFSCTL, "watch", "--exec", ":", "--name"
    with ROOT.started(*watch, "secret", top / "shut/secret"), \
            ROOT.started(*watch, "public", top / "public"):
        wait_for("both have run",
                 lambda: ROOT.ctl(N1.mount, "reloads", code=None).count(" ok ") == 2)
        discreet(ALICE.ctl(N1.mount, "reloads", says="public"))
        with bound(top / "public") as volume:
            output = discreet(ALICE.ctl(volume, "reloads", says=str(volume)))
            expect("the path in the tree", str(d) in output, False)
    ALICE.ctl(N1.mount, "reloads", "public", "--forget", "n1", code=1)
    for name in "secret", "public":
        N1.ctl("reloads", name, "--forget", "n1")


# --- Volumes ---------------------------------------------------------------------


def a_volume_shows_no_name_from_outside(d, caller):
    above = N1 / d / "secret"
    above.mkdir(0o700)
    ROOT.ctl("limits", above, "--bytes", "1M")
    shell(above, """
        mkdir v v/sub; echo secret >v/f; echo secret >v/sub/secret; touch secret.in
        chown -R 1234:1234 .; chown 0 .""")
    earlier = end_version()
    ROOT.ctl("tag", above / "v", "earlier")
    ROOT.ctl("tag", above / "v/sub", "secret.sub")
    shell(above, """
        rm -r v; mkdir v; echo linked >secret.link; ln secret.link v/link; echo old >v/f
        chown -R 1234:1234 v""")
    version = end_version()
    big = source_of(d, "head -c 2000000 /dev/zero | tr '\\0' x >big")
    with bound(above / "v") as v, open(above / "secret.link", "r+b") as locked:
        fcntl.flock(locked, fcntl.LOCK_EX)
        outputs = list(events_until_the_end(caller, v, lambda: shell(above, """
            mv secret.in v/in; mv v/in secret.out; echo more >>secret.link; touch v/the-end""")))
        outputs += [
            caller.ctl("locks", v, says=f"{v}/link"),
            caller.ctl("limits", v, says="bytes: 1 MiB"),
            caller.ctl("ls", v / "link", says=f"^{v}/link"),
            caller.ctl("history", v / "f"),
            caller.ctl("show", f"{v}/f@{version}", says="^old"),
            caller.ctl("apply", "--yes", big, v / "big", code=1, says="No space"),
            caller.ctl("restore", f"{v}@{version}", code=1, says=f"in use.*{v}/link"),
            caller.ctl("restore", "--dry-run", f"{v}@{version}", says=f"{v}/the-end"),
            caller.ctl("tag", v, "own", says=f"{v}@own"),
            ALICE.ctl(v, "tag", "list", says=r"\A.*\nown .*\n\Z"),
            caller.ctl("restore", "--yes", f"{v}@{version}", says=f"undo.* {v}@")]
        for when in earlier, "earlier":
            outputs += [caller.ctl("restore", "--dry-run", f"{v}@{when}", code=1)]
            expect("an answer about a name of the earlier volume",
                   caller.ctl("show", f"{v}/sub@{when}", code=1).replace("/sub@", "/bus@"),
                   caller.ctl("show", f"{v}/bus@{when}", code=1))
        caller.ctl("history", v / "sub/secret", code=1)
        discreet("".join(outputs))
    for name in "own", "earlier", "secret.sub":
        N1.ctl("tag", "remove", name)


def an_older_volume_gets_no_tag_with_its_new_path(d):
    top = N1 / d
    shell(top, "mkdir older v v/secret; echo secret >v/secret/f")
    ROOT.ctl("tag", top / "v/secret", "other")
    shell(top, "rm -r v; mv older v; mkdir -p v/a/b; echo own >v/a/b/f")
    ROOT.ctl("tag", top / "v/a/b", "own")
    shell(top, "rm -r v/a")
    with bound(top / "v") as v:
        expect("the content", CONTAINER_ROOT.attempt(RAFTFSCTL, "show",
                                                     f"{v}/secret/f@other").stdout, "")
        CONTAINER_ROOT.ctl("show", f"{v}/a/b/f@own", says="^own")
    for name in "own", "other":
        N1.ctl("tag", "remove", name)


def a_lost_version_names_no_file_of_an_earlier_volume(d):
    top = N1 / d
    shell(top, "mkdir v; head -c 3000000 /dev/urandom >v/secret; chown -R 1234 v")
    earlier = end_version()
    shell(top, "rm v/secret")
    ROOT.ctl("forget", top / "v/secret")
    ROOT.ctl("restore", "--dry-run", f"{top}/v@{earlier}", code=None, says="lacks.*secret")
    shell(top, "rmdir v; mkdir v; chown 1234 v")
    with bound(top / "v") as v:
        for caller in ALICE, CONTAINER_ROOT:
            discreet(caller.ctl("restore", "--dry-run", f"{v}@{earlier}", code=1))


def a_volume_may_be_a_single_file(d):
    top = N1 / d
    shell(top, """
        mkdir -m 700 secret; echo old >secret/secret; chown 1234 secret/secret
        ln secret/secret secret/secret.link""")
    version = end_version()
    with bound(top / "secret/secret") as f:
        now = json.loads(ALICE.ctl("stat", "--json", f))["version"]
        ALICE.ctl("set", "--if-version", now, f, "new")
        ALICE.ctl("set", "--if-version", now, f, "late", code=4)
        BOB.ctl("set", f, "refused", code=1, says=DENIED)
        discreet("".join([
            ALICE.ctl("get", f, says="^new"), ALICE.ctl("ls", f), ALICE.ctl("history", f),
            ALICE.ctl("log", f, says="write"), ALICE.ctl("show", f"{f}@{version}", says="^old"),
            ALICE.ctl("rm", f, code=1), ALICE.ctl("restore", f"{f}@{version}", code=1),
            ALICE.ctl("mkdir", "-p", f, code=1, says="File exists")]))
    expect("the file", (top / "secret/secret").read_text(), "new\n")


def a_mount_on_a_subdirectory_hides_it(d):
    top = N1 / d
    shell(top, "mkdir -p v/sub; touch v/sub/secret; chown -R 1234 v")
    version = end_version()
    before, empty = state_of(top), source_of(d, ":")
    with bound(top / "v") as v, bound(empty, place=v / "sub"):
        for caller in ALICE, ROOT:
            for words in ("apply", "--yes", empty, v), ("restore", f"{v}@{version}"), \
                         ("tag", v, "refused"):
                discreet(caller.ctl(*words, code=1, says="another mount hides"))
        expect_state(top, before)
        discreet("".join(events_until_the_end(
            ALICE, v, lambda: shell(top, "touch v/sub/secret2 v/the-end"))))


def error_of_limits(directory):
    fd = os.open(directory, os.O_RDONLY)
    error = error_of(ioctls.call, fd, "w", 65, struct.pack("4Q", 1 << 20, 0, 0, 0))
    os.close(fd)
    return error


def a_read_only_mount_changes_nothing(d):
    top = N1 / d
    shell(top, "mkdir -p v/empty; echo old >v/f; chown -R 1234 v")
    version = end_version()
    (top / "v/f").write_text("new\n")
    ALICE.ctl("tag", top / "v", "kept")
    before, local = state_of(top), source_of(d, "touch g")
    with bound(top / "v", "ro") as alone, bound(top) as outer, \
            bound(top / "v", "ro", outer / "v") as nested:
        for v in alone, nested:
            for caller in ROOT, ALICE:
                caller.ctl("get", v / "f", says="^new")
                for words in (("set", v / "f", 1), ("set", v / "g", 1), ("rm", v / "f"),
                              ("rm", v / "empty"), ("mkdir", v / "g"), ("apply", local, v),
                              ("apply", local, v / "g"), ("restore", f"{v}@{version}"),
                              ("restore", f"{v}/f@{version}"), ("tag", v, "refused"),
                              ("limits", v / "empty", "--bytes", "1M")):
                    caller.ctl(*words, code=1, says="Read-only")
            ALICE.ctl(v, "tag", "remove", "kept", code=1, says="Read-only")
            ROOT.ctl("forget", v / "f", code=1)
            expect("RAFTFS_LIMITS_SET", error_of_limits(v / "empty"), "EROFS")
        ROOT.ctl("apply", "--yes", local, outer, code=1, says="another mount hides")
        ROOT.ctl("restore", f"{outer}@{version}", code=1, says="another mount hides")
    expect_state(top, before)
    ROOT.ctl("limits", top / "v/empty", says="directory: none")
    N1.ctl("tag", "remove", "kept")


# --- Other daemons -----------------------------------------------------------------


def a_hidden_history_is_only_for_root(d):
    top = N2 / d
    shell(top, "echo old >f; chown -R 1234 .")
    version = end_version()
    for caller in ALICE, NESTED_ROOT, CONTAINER_ROOT:
        for words in ("history", top / "f"), ("show", f"{top}/f@{version}"), \
                     ("restore", f"{top}@{version}"), ("tag", top, "refused"):
            caller.ctl(*words, code=1, says="hides the history")
    ALICE.ctl(N2.mount, "tag", "list", code=1, says="hides the history")
    ROOT.ctl("show", f"{top}/f@{version}", says="^old")


def a_hidden_caller_gets_no_more(d):
    top = N3 / d
    shell(top, """
        mkdir -m 700 shut; mkdir own; mkdir -m 770 group; echo old >own/f; echo secret >shut/secret
        chown -R 1234:1234 own; chgrp 2000 group""")
    version = end_version()
    ALICE.ctl("set", top / "own/f", "new")
    BOB.ctl("get", "--default", "none", top / "group/missing", says="^none")
    BOB.ctl("show", f"{top}/own/f@{version}", code=1, says=DENIED)
    ALICE.ctl("restore", f"{top}/own/f@{version}")
    ALICE.ctl("restore", f"{top}/own@{version}", code=1, says="cannot see your mounts")
    ALICE.ctl("tag", top / "own", "refused", code=1, says="cannot see your mounts")
    discreet(ALICE.ctl("log", top / "own", says="own/f"))
    shell(top, "mkdir -p v/sub v/empty; touch v/sub/secret; chown -R 1234 v")
    with bound(top / "v", "ro") as v, bound(source_of(d, ":"), place=v / "sub"), \
            opened(top / "v/sub/secret") as secret:
        fcntl.flock(secret, fcntl.LOCK_EX)
        for caller in ALICE, ROOT:
            for command in "log", "locks":
                discreet(caller.ctl(command, v, says=r"sub/\.\.\."))
        discreet("".join(events_until_the_end(
            ALICE, v, lambda: shell(top, "touch v/sub/secret2 v/the-end"))))
        expect("RAFTFS_LIMITS_SET", error_of_limits(v / "empty"), "EPERM")
    ROOT.ctl("limits", top / "v/empty", "--bytes", "1M")
    (top / "proven").mkdir()
    tunnel = Tunnel(top / "proven")
    tunnel.prove(os.setxattr, tunnel.fd, "system." + tunnel.token, b"")
    ioctls.call(tunnel.fd, "w", 65, struct.pack("4Q", 1 << 20, 0, 0, 0))
    os.close(tunnel.fd)


def the_daemon_demands_the_proofs(d, node):
    top = node / d
    shell(top, """
        mkdir -m 700 shut; mkdir v; mkdir -m 777 v/open; echo secret >shut/f; echo secret >v/f
        chmod 600 v/f""")
    before, v = state_of(top), top / "v"

    def ask():
        os.setgroups([])
        os.setgid(1234)
        os.setuid(1234)
        expect("no proof", Tunnel(v).ask("ls", "/"), "EINVAL")
        expect("a request that is proved", Tunnel(v).reach(v).ask("stat", "/"), None)
        for command, path, error in (
                ("ls", "/", "EACCES"), ("get", "/f", "ERESTART"), ("stat", "/open/x", "ERESTART"),
                ("get", "/../shut/f", "EINVAL"), ("stat", "/x/../f", "EINVAL"),
                ("show", "/../shut/f@1", "EINVAL"), ("set", "/new", "EACCES"),
                ("mkdir", "/new", "EACCES"), ("status", "/", "EPERM"), ("locate", "/", "EPERM"),
                ("snapshot_stream", "/", "EPERM EINVAL"), ("forget", "/", "EPERM")):
            got = Tunnel(v).reach(v).search(v).ask(command, path)
            expect(f"{command} {path} gives {got}", got in error.split(), True)
        for command in "get", "set", "rm":
            expect(command, Tunnel(v).reach(v).reach(v / "f").ask(command, "/f"), "EACCES")
        expect("a proof outside the top", Tunnel(v).reach(top).ask("stat", "/"), "ERESTART")
        for name in "/f", "/missing":
            expect(f"{name} in a closed directory",
                   Tunnel(top).reach(top / "shut").search(top / "shut").ask("stat", name), "EACCES")
        if node is N3:
            return  # it applies nothing for hidden callers
        commit = step(COMMIT)
        for what, steps in (
                ("a file of root", step(MAKE, 1, 0o100644, 0, b"f")),
                ("a device", step(MAKE, 1, 0o20666, 1234, b"f")),
                ("a name with dots", step(MAKE, 1, 0o40755, 1234, b".."))):
            got = Tunnel(v).may_name(v / "open").ask(
                "apply-edits", "/", data=step(BEGIN, 0, 0o40755, 1234) + steps + commit)
            expect(f"apply of {what} gives {got}", got in ("EACCES", "EINVAL"), True)

    join("the user", fork(ask))
    expect_state(top, before)


# --- Paths that could be meant in two ways -------------------------------------------


def an_ambiguous_path_is_refused(d):
    (N1 / d / "a").write_text("mount\n")
    with bound(N1 / d) as volume:
        for path in volume / "a", N1 / d / "a":
            twin = N1 / str(path)[1:]
            twin.parent.mkdir(parents=True)
            ROOT.ctl("--data", N1.data, "set", path, "one")
            twin.write_text("twin\n")
        for words in ("get", volume / "a"), ("set", volume / "a", "x"), ("rm", volume / "a"):
            ROOT.ctl("--data", N1.data, *words, code=1, says="begin it with the mount point")
        ROOT.ctl("--data", N1.data, "get", N1 / d / "a", says="^one")
        ROOT.ctl("--data", N1.data, "set", N1 / d / "a", "two")
        ALICE.ctl("get", volume / "a", says="^two")
        expect("the twin", (N1 / str(N1 / d / "a")[1:]).read_text(), "twin\n")


play_all([
    *((commands_do_what_system_calls_do, caller, N1) for caller in (BOB, WEAK_ROOT, NESTED_ROOT)),
    (commands_do_what_system_calls_do, ALICE, N3),
    old_versions_are_those_of_the_history_directory,
    apply_changes_only_what_the_user_could,
    restore_changes_only_what_the_user_could,
    tags_belong_to_their_makers,
    events_are_those_of_directories_that_the_user_can_list,
    locks_are_those_of_files_that_the_user_can_open,
    only_root_sets_limits,
    reloads_are_those_of_paths_that_the_user_reaches,
    *((a_volume_shows_no_name_from_outside, caller) for caller in (ALICE, CONTAINER_ROOT)),
    an_older_volume_gets_no_tag_with_its_new_path,
    a_lost_version_names_no_file_of_an_earlier_volume,
    a_volume_may_be_a_single_file,
    a_mount_on_a_subdirectory_hides_it,
    a_read_only_mount_changes_nothing,
    a_hidden_history_is_only_for_root,
    a_hidden_caller_gets_no_more,
    *((the_daemon_demands_the_proofs, node) for node in (N1, N3)),
    an_ambiguous_path_is_refused,
])
