# SPDX-License-Identifier: Apache-2.0
"""Measures what keeps its state in SQLite's WAL mode, and prints lines "FIGURE VALUE".

usage: services.py wal DIRECTORY COUNT [METRICS...]
           makes COUNT transactions and ten times as many queries in a new database
       services.py connect DIRECTORY COUNT [METRICS...]
           COUNT times opens a database, makes one query and closes it, with each journal
       services.py checkpoints DIRECTORY COUNT [METRICS...]
           makes COUNT transactions of ten rows in a database of 7 MB with two indexes
       services.py install-gitea DIRECTORY COUNT
           makes the data of a Gitea with one user, one repository and COUNT issues
       services.py gitea DIRECTORY COUNT [METRICS...]
           with a copy of that data, shows the page of issues COUNT times and adds COUNT issues

METRICS is a command that prints the metrics of the raftfs node. $GITEA is the program.
"""
import ctypes
import json
import os
import random
import sqlite3
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, contextmanager
from http.client import HTTPConnection
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory

CLONE_NEWNS, CLONE_NEWNET = 0x20000, 0x40000000
NOBODY = 65534
# Gitea does not run as root, and another user may not get through to the real paths.
GITEA_SETUP = """
ip link set lo up
mount --make-rprivate /
exec 3<"$1" 4<"$GITEA"
mount --no-mtab -t tmpfs bench /srv
mount --no-mtab --no-canonicalize --mkdir --bind /proc/self/fd/3 /srv/work
touch /srv/gitea
mount --no-mtab --no-canonicalize --bind /proc/self/fd/4 /srv/gitea
"""
GITEA_COMMAND = f"""setpriv --reuid={NOBODY} --regid={NOBODY} --clear-groups --pdeathsig=KILL
    env -i -C /srv PATH=/usr/local/bin:/usr/bin:/bin HOME=/srv/work USER=nobody
    /srv/gitea -w /srv/work -c /srv/work/app.ini""".split()
WAIT_SECONDS = 120
# A recorder of sensors. Its indexes spread a transaction over many pages.
RECORDER_SCHEMA = """
create table states(id integer primary key, sensor int, context text, value text);
create index by_sensor on states(sensor, id);
create index by_context on states(context)"""
RECORDER_ROWS = 50000
ISSUES = "/api/v1/repos/bench/project/issues"
# Queues, the search index and all else that is stored have Gitea's defaults.
GITEA_SETTINGS = """\
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = 3000
OFFLINE_MODE = true
DISABLE_SSH = true
[database]
DB_TYPE = sqlite3
SQLITE_JOURNAL_MODE = WAL
[security]
INSTALL_LOCK = true
[cron.update_checker]
ENABLED = false
[log]
LEVEL = Error
"""


def commits(metrics: Sequence[str]) -> int:
    """All that the node has proposed, also if nobody has waited for them."""
    text = subprocess.check_output(metrics, text=True)
    return int(text.partition("\nraftfs_commit_seconds_count ")[2].split()[0])


@contextmanager
def counted(figure: str, count: int, metrics: Sequence[str]) -> Iterator[None]:
    before = commits(metrics) if metrics else 0
    yield
    if metrics:
        print(f"{figure}.commits", (commits(metrics) - before) / count)


def timed(figure: str, count: int, operate: Callable[[], object]) -> None:
    times = []
    for _ in range(count):
        start = time.perf_counter()
        operate()
        times.append(time.perf_counter() - start)
    print(figure, median(times) * 1e6)


def wait_for(what: str, is_done: Callable[[], bool]) -> None:
    deadline = time.monotonic() + WAIT_SECONDS
    while not is_done():
        if time.monotonic() > deadline:
            sys.exit(f"waited in vain for {what}")
        time.sleep(0.05)


def open_database(path: Path, journal: str) -> sqlite3.Connection:
    db = sqlite3.connect(path, isolation_level=None)
    if db.execute(f"pragma journal_mode = {journal}").fetchall() != [(journal,)]:
        sys.exit(f"SQLite refuses the journal mode {journal} for {path}")
    db.execute("pragma synchronous = full")
    return db


def measure_wal(directory: Path, count: int, metrics: Sequence[str]) -> None:
    with closing(open_database(directory / "db", "wal")) as db:
        db.execute("create table t(k integer primary key, v text)")
        for figure, repeats, statement in (
                ("wal-insert", count, "insert into t(v) values(hex(randomblob(50)))"),
                ("wal-query", 10 * count, "select v from t where k = 1")):
            with counted(figure, repeats, metrics):
                timed(figure, repeats, lambda: db.execute(statement).fetchall())


def measure_connections(directory: Path, count: int, metrics: Sequence[str]) -> None:
    def query() -> None:
        with closing(sqlite3.connect(directory / journal)) as db:
            db.execute("select * from t").fetchall()

    for journal in ("delete", "wal"):
        with closing(open_database(directory / journal, journal)) as db:
            db.execute("create table t as select 1")
        with counted(f"connect-{journal}", count, metrics):
            timed(f"connect-{journal}", count, query)


def record_states(db: sqlite3.Connection, draw: random.Random, rows: int) -> float:
    """Returns the seconds that the transaction takes."""
    values = [(draw.randrange(200), draw.randbytes(13).hex(), "x" * 50) for _ in range(rows)]
    start = time.perf_counter()
    db.execute("begin")
    db.executemany("insert into states values (null, ?, ?, ?)", values)
    db.execute("commit")
    return time.perf_counter() - start


def measure_checkpoints(directory: Path, count: int, metrics: Sequence[str]) -> None:
    """The mean includes the close, whose checkpoint is owed to the last transactions."""
    draw = random.Random(1)
    with TemporaryDirectory() as scratch, open(directory / "db", "wb") as file:
        with closing(open_database(Path(scratch, "db"), "off")) as db:
            db.executescript(RECORDER_SCHEMA)
            record_states(db, draw, RECORDER_ROWS)
        file.write(Path(scratch, "db").read_bytes())
        file.flush()
        os.fsync(file)
    db = open_database(directory / "db", "wal")
    with counted("wal-mean", count, metrics):
        start = time.perf_counter()
        longest = max(record_states(db, draw, 10) for _ in range(count))
        db.close()
        print("wal-mean", (time.perf_counter() - start) / count * 1e6)
    print("wal-stall", longest * 1e6)


class Gitea:
    """Moves this process into new namespaces, where Gitea reaches nothing else."""

    def __init__(self, directory: Path) -> None:
        if ctypes.CDLL(None).unshare(CLONE_NEWNS | CLONE_NEWNET) != 0:
            sys.exit("Gitea needs network and mount namespaces")
        subprocess.check_call(["sh", "-ec", GITEA_SETUP, "sh", directory])
        self.token_file = directory / "token"
        self.token = ""

    def run(self, words: str) -> str:
        return subprocess.check_output([*GITEA_COMMAND, *words.split()], text=True)

    def request(self, path: str, **fields: str) -> bytes:
        """Posts the fields as the user. Without fields, gets the page as a visitor."""
        with closing(HTTPConnection("127.0.0.1", 3000, timeout=WAIT_SECONDS)) as connection:
            if fields:
                connection.request("POST", path, json.dumps(fields), {
                    "Authorization": f"token {self.token}", "Content-Type": "application/json"})
            else:
                connection.request("GET", path)
            response = connection.getresponse()
            if response.status not in (200, 201):
                sys.exit(f"Gitea answers {path} with {response.status}")
            return response.read()

    @contextmanager
    def serving(self) -> Iterator[None]:
        def answers() -> bool:
            if server.poll() is not None:
                sys.exit("Gitea has ended at its start")
            try:
                return bool(self.request("/api/v1/version"))
            except ConnectionRefusedError:
                return False

        self.token = self.token_file.read_text(encoding="ascii")
        with subprocess.Popen([*GITEA_COMMAND, "web", "--quiet"], stdout=sys.stderr) as server:
            try:
                wait_for("Gitea", answers)
                yield
            finally:
                server.terminate()

    def show_issues(self) -> None:
        if b"earlier" not in self.request("/bench/project/issues"):
            sys.exit("Gitea's page shows no issue")

    def add_issue(self, title: str) -> None:
        self.request(ISSUES, title=title, body="It does not work.")

    def await_index(self, title: str, count: int) -> None:
        last = f"{ISSUES}?q={title}&limit=1&page={count}"
        wait_for("Gitea's search index", lambda: bool(json.loads(self.request(last))))


def install_gitea(directory: Path, count: int) -> None:
    directory.mkdir()
    (directory / "app.ini").write_text(GITEA_SETTINGS, encoding="ascii")
    for path in (directory, directory / "app.ini"):
        os.chown(path, NOBODY, NOBODY)
    gitea = Gitea(directory)
    gitea.run("migrate")
    said = gitea.run("admin user create --username bench --email bench@example.invalid "
                     "--random-password --must-change-password=false --access-token")
    token = said.partition("Access token")[2].splitlines()[0].split()[-1]
    gitea.token_file.write_text(token, encoding="ascii")
    with gitea.serving():
        gitea.request("/api/v1/user/repos", name="project")
        for _ in range(count):
            gitea.add_issue("earlier")
        gitea.await_index("earlier", count)


def measure_gitea(directory: Path, count: int, metrics: Sequence[str]) -> None:
    gitea = Gitea(directory)
    with gitea.serving():
        gitea.show_issues()  # compiles the templates
        # The report takes the median of these, which leaves out the rest of Gitea's start.
        for _ in range(count):
            with counted("gitea-page", 1, metrics):
                timed("gitea-page", 1, gitea.show_issues)
        with counted("gitea-issue", count, metrics):
            timed("gitea-issue", count, lambda: gitea.add_issue("measured"))
            if metrics:
                gitea.await_index("measured", count)


def main(job: str = "", directory: str = "", count: str = "", *metrics: str) -> None:
    if job == "wal" and count:
        measure_wal(Path(directory), int(count), metrics)
    elif job == "connect" and count:
        measure_connections(Path(directory), int(count), metrics)
    elif job == "checkpoints" and count:
        measure_checkpoints(Path(directory), int(count), metrics)
    elif job == "install-gitea" and count:
        install_gitea(Path(directory), int(count))
    elif job == "gitea" and count:
        measure_gitea(Path(directory), int(count), metrics)
    else:
        sys.exit(__doc__)


if __name__ == "__main__":
    main(*sys.argv[1:])
