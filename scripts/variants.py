"""Builds variants of the test programs, in which a few source files differ or are compiled with
other options. The scripts bugs, mutants and coverage use this.

Building everything again would cost far more than running the tests. So we ask make once for the
commands of the plain build. For a variant, we repeat only those that lead from its own files to its
program, with the output in a directory of its own. All other objects come from the plain build,
which stays as it is.
"""

import functools
import os
import pathlib
import shlex
import shutil
import subprocess
import tempfile
from collections.abc import Iterable, Mapping, Sequence

ROOT = pathlib.Path(__file__).resolve().parent.parent
MEMORY_MAX = 4 << 30
OUTPUT_MAX = 64 << 20
# lld links several times as fast as the default linker.
LINKER = ["-fuse-ld=lld", "-Wl,--threads=1"] if shutil.which("ld.lld") else []


class DoesNotApply(Exception):
    """An edit cannot be made, or the result does not compile."""


def output_of(argv: Sequence[str]) -> str | None:
    """Return the file that a command of the compiler or of ar writes."""
    if argv[1:2] == ["rcs"]:
        return argv[2]
    return argv[argv.index("-o") + 1] if "-o" in argv else None


class PlainBuild:
    """Brings `programs` up to date, and knows the command for each file that they consist of.

    Programs are named by their paths in `directory`, such as tests/sim.
    """

    def __init__(self, directory: str, programs: Iterable[str]) -> None:
        self.dir = pathlib.Path(directory)
        make = ["make", "--no-print-directory", f"BUILD={self.dir}", *(str(self.dir / p) for p in programs)]
        if subprocess.run([*make, "-s", f"-j{os.process_cpu_count()}"], cwd=ROOT).returncode != 0:
            raise SystemExit("the tree itself does not compile")
        listing = subprocess.check_output([*make, "--dry-run", "--always-make", "V=1"], cwd=ROOT, text=True)
        self.commands: dict[str, list[str]] = {}
        for line in listing.replace("\\\n", " ").splitlines():
            argv = shlex.split(line)
            if output := output_of(argv):
                self.commands[output] = argv


@functools.cache
def sources_of(output: str) -> frozenset[str]:
    """Return the source file and the headers of an object, which the compiler has listed."""
    listed = (ROOT / output).with_suffix(".d")
    return frozenset(listed.read_text().split() if output.endswith(".o") and listed.exists() else ())


class Variant:
    """A variant in the directory `place`, which is emptied first."""

    def __init__(self, plain: PlainBuild, place: pathlib.Path, options: Sequence[str] = ()) -> None:
        self.plain, self.place, self.options = plain, ROOT / place, options
        self.sources: dict[str, str] = {}  # the files to compile again, and where we read them
        self.made: dict[str, str] = {}  # files of the plain build, and what we use in their place
        shutil.rmtree(self.place, ignore_errors=True)
        self.place.mkdir(parents=True)

    def compile_again(self, path: str) -> None:
        """Compile this source file, or all that include this header, with the options of the variant."""
        self.sources[path] = path

    def copy_to_edit(self, path: str) -> pathlib.Path:
        """Return a copy of a source file or a header, which the variant uses instead."""
        copy = self.place / path
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(ROOT / path, copy)
        self.sources[path] = str(copy)
        return copy

    def program(self, name: str) -> str:
        """Build the variant of a program, and return its path."""
        path = self.plain.dir / name
        if not (ROOT / path).is_symlink():
            return self.make(str(path))
        # The unit tests of a folder are one program, which looks at the name of the link.
        link = self.place / name
        link.parent.mkdir(parents=True, exist_ok=True)
        link.unlink(missing_ok=True)
        link.symlink_to(ROOT / self.make(str(path.parent / (ROOT / path).readlink())))
        return str(link)

    def make(self, output: str) -> str:
        """Return the file that the variant uses for `output`, after making it if it differs."""
        if output not in self.made:
            argv = self.plain.commands[output]
            inputs = {word: self.make(word) for word in argv if word in self.plain.commands and word != output}
            differs = any(word != used for word, used in inputs.items())
            if differs or not sources_of(output).isdisjoint(self.sources):
                own = self.place / "out" / output.lstrip("/")
                own.parent.mkdir(parents=True, exist_ok=True)
                self.execute([(self.sources | inputs | {output: str(own)}).get(word, word) for word in argv])
                self.made[output] = str(own)
        return self.made.setdefault(output, output)

    def execute(self, argv: list[str]) -> None:
        if "-c" in argv:
            argv += ["-w", "-iquote", str(self.place), f"-fmacro-prefix-map={self.place}/=", *self.options]
        elif "-o" in argv:
            argv += [*LINKER, *self.options]
        done = subprocess.run(argv, cwd=ROOT, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        if done.returncode != 0:
            raise DoesNotApply("it does not compile:\n" + done.stdout)


def run(
    argv: Sequence[str],
    timeout: float,
    cwd: pathlib.Path = ROOT,
    env: Mapping[str, str] = {},
    is_limited: bool = True,
) -> tuple[int | None, str]:
    """Run a program that may misbehave, and return its status and its output. The status is None if
    the time ran out.

    The program does not inherit the variables that select random cases, so its verdict is always
    the same. It gets SIGTERM first, on which a unit test prints its name.
    """
    limits = ["prlimit", "--core=0", f"--as={MEMORY_MAX}", f"--fsize={OUTPUT_MAX}"] if is_limited else []
    inherited = {k: v for k, v in os.environ.items() if k not in ("SEED", "CASES", "PROPERTY_CASES", "SEARCH_SECS")}
    with tempfile.TemporaryFile() as out:
        status = subprocess.run(
            [*limits, "timeout", "-k", "5", f"{timeout:.0f}", *argv],
            cwd=cwd,
            env=inherited | dict(env),
            stdout=out,
            stderr=subprocess.STDOUT,
            stdin=subprocess.DEVNULL,
        ).returncode
        out.seek(0)
        # timeout returns 124 if it has ended the program, and -9 if it had to kill it.
        return None if status in (124, -9) else status, out.read().decode(errors="replace")
