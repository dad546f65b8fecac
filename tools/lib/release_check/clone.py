"""The clean clone in which the parts run. Its path stays the same, so that Cargo compiles only what has changed."""

from collections.abc import Sequence
from pathlib import Path

from . import CheckError
from .checkout import output_of

# Some parts install from the clone by a git URL, for which the commit has to be on a branch.
BRANCH = "release-check"


class Clone:
    def __init__(self, work_folder: Path) -> None:
        self.folder = work_folder / "clone"
        # Cargo tells a changed file by its time alone. In a target folder that another checkout uses too, it would
        # take that checkout's newer builds for those of the clone.
        self.cargo_target = work_folder / "target"

    def check_out(self, checkout: Path, commit: str) -> None:
        """Moves to a commit. Nothing stays from another commit, not even the files that git ignores."""
        self.folder.mkdir(parents=True, exist_ok=True)
        output_of(self.folder, "git", "init", "--quiet")
        # It is left from a killed run, since only one runs at a time.
        (self.folder / ".git/index.lock").unlink(missing_ok=True)
        # A branch that is written again makes Cargo link all programs for release again, since they name their commit.
        if self._git("branch", "--list", "--format=%(objectname)", BRANCH).strip() == commit:
            return
        self._git("fetch", "--quiet", "--no-tags", "--no-auto-gc", "--update-shallow", str(checkout), commit)
        self._git("clean", "--quiet", "--force", "--force", "-d", "-x")
        self._git("checkout", "--quiet", "--force", "-B", BRANCH, commit)

    def undo_changes(self) -> None:
        """Undoes what the last part did to the sources. Ignored files, such as node_modules, stay."""
        self._git("restore", "--source=HEAD", "--staged", "--worktree", ".")
        self._git("clean", "--quiet", "--force", "--force", "-d")

    def changed_files(self, paths: Sequence[str]) -> list[str]:
        """Returns the new and the changed files below these paths, also ignored ones."""
        if not paths:
            return []
        names = self._git("ls-files", "-z", "--modified", "--others", "--", *paths).split("\0")
        return [name for name in names if (self.folder / name).is_file()]

    def _git(self, *arguments: str) -> str:
        try:
            # Naming its data keeps git from finding another repository above a damaged clone.
            return output_of(self.folder, "git", "--git-dir=.git", *arguments)
        except CheckError as error:
            raise CheckError(f"{error}\nIf the clone is damaged, remove {self.folder}. It has no results.") from error
