# SPDX-License-Identifier: Apache-2.0
"""The real programs that a step can run, as commands for `dash -e`. draw.py fills in the <gaps>.

The verb of a step tells what an old read (exception 1) can do to it. A program that "reads" may
print something old. One that "derives" decides by its reads of one file how it changes another.
One that "edits" destroys the file that it has read, and one that "changes" reads nothing. If these
two succeed, they must have the same effect as on a local disk. But `[ -e` may find an old name, and
its shell then does nothing.
"""
# The interpreters handle the signal that steps get. Other programs ignore it.
PRELUDE = """
py() { python3 -ISc "import os, _signal as s; s.signal(s.SIGWINCH, lambda *_: 0)
$1"; }
pl() { perl -e '$SIG{WINCH} = sub {};' -e "$1 or die \\$!"; }
js() { node -e "process.on('SIGWINCH', () => {}); $1"; }
gnu() { env "$@"; }
uutils() { coreutils "$@"; }
"""

READERS = [
    "<tools> cat <file>",
    "<tools> cat <file> <file>",
    "<tools> tail -c 9 <file>",
    "<tools> wc -c <file>",
    "<tools> ls <directory>/",
    "<tools> stat -L -c %a:%u:%g:%h:%s <file>",
    # dash and BusyBox read a line byte by byte, and a hole makes a very long one.
    "<shell> '{ [ $(stat -L -c %s -) -gt 9999 ] || read -r line; } < <file>; echo $line'",
    "sed -n '$p' <file>",
    "getfacl -n <name>",
    """py 'print(open("<file>").read())'""",
    """pl 'open F, "<file>" and defined read F, $_, 9999 and print'""",
    """js 'console.log(fs.readFileSync("<file>", "utf8"))'""",
]

WRITERS = [
    "<shell> 'echo <word> ><file>'",
    "<shell> 'echo <word> >><file>'",
    "<shell> 'trap : WINCH; echo <word> >><file>'",
    "<shell> ': ><file>'",
    "<shell> 'echo <word> 1<><file>'",
    "<shell> '{ echo <word>; sleep 0.2; echo end; } ><file>'",
    "<shell> '{ seq 1000; echo <word> >&3; } ><same> 3><same>'",
    "<shell> '{ echo <word>; echo end >&3; } ><same> 3>><same>'",
    "<shell> 'exec 9>><file>; flock -n 9; echo <word> >&9; flock -u 9'",
    "echo <word> | <tools> tee <file>",
    "echo <word> | <tools> tee -a <file>",
    "echo <word> | <tools> dd of=<file> bs=8 seek=1 conv=notrunc,fsync status=none",
    "gnu truncate -s <offset> <file>",
    "gnu chmod <mode> <file>",
    "gnu chgrp <id> <name>",
    "setfacl --set u::rwx,u:<id>:rw,g::rx,o::rwx <name>",
    """py 'with open("<file>", "w") as f: f.write("<word>")'""",
    """py 'with open("<file>", "a") as f: f.write("<word>")'""",
    """py 'with open("<file>", "w") as f: f.seek(0, 2); f.write("<word>")'""",
    """py 'with open("<file>", "w+") as f: f.write("<word>"); f.seek(0); print(f.read())'""",
    """py 'f = open("<word>", "x"); f.write("<word>"); f.close(); os.rename(f.name, "<file>")'""",
    """pl 'open F, ">><file>" and print F "<word>" and close F'""",
    """pl 'open F, "><file>" and seek F, 0, 2 and print F "<word>" and close F'""",
    """js 'fs.writeFileSync("<file>", "<word>")'""",
    """js 'fs.appendFileSync("<file>", "<word>")'""",
    """js 'fs.createWriteStream("<file>", {flags: "a"}).end("<word>")'""",
]

REWRITERS = [
    "sed -i 1s/^/<word>/ <file>",
    "sed -i.bak 1s/^/<word>/ <file>",
    "busybox sed -i 1s/^/<word>/ <file>",
    "perl -i -pe 's/^/<word>/ if $. == 1' <file>",
    "<tools> sort -o <same> <same>",
    "<shell> '[ -e <same> ] || echo <word> ><same>'",
    """<shell> 'v=$(tr -dc a-z0-9 < <same>); echo "$v <word>" ><same>'""",
]

# After these, a path leads to another file.
REPLACERS = [
    "<tools> mv -f <same> <other>; echo <word> ><same>",
    "<tools> mv -fT a c; <tools> mv -fT b a",
    "<tools> ln -sfn <directory> l",
    "gnu install -m <mode> <other> <same>",
    "uutils install -m <mode> <other> <same>",
    "<tools> rm -f <file>",
    "rsync -aI <other> <same>",
    "tar -cf <word> --mtime=@9 -C b f; tar -xpf <word> -C a; rm <word>",
]

EDITORS = [
    "<tools> cp <other> <same>",
    "<tools> cp -p <same> <other>",
    "gnu cp -aT b c",
    "<tools> ln -f <same> <other>",
    "<tools> head -c 99 <other> >><same>",
    "<tools> touch <file>",
    "<tools> truncate -s <offset> <file>",
    "<tools> chmod g+s <name>",
    "<tools> mkdir -p <directory>",
    "gnu rm -rf <directory>",
    "setfacl -m u:<id>:rwx <name>",
    "setfacl -dm g:<id>:rwx <directory>",
    "rsync -aIAX --delete b/ <directory>",
    "rsync -I --inplace <other> <same>",
    "<shell> 'set -C; echo <word> ><file>'",
    "<shell> 'cd <directory>; echo <word> >f'",
    """py 'with open("<file>", "r+") as f: f.seek(0, 2); f.write("<word>")'""",
    """js 'fs.writeFileSync("<same>", fs.readFileSync("<other>"))'""",
]
