"""Makes the links work that leave the manual: python3 site_sources.py SITE, in the repository's root.

Pages link to source files by relative paths, which work in a checkout and on a Git host. The site has only docs/, so
this program adds a page for each such file or folder below SITE/repository, and points the links there.
"""

import html
import os
import re
import subprocess
import sys
from pathlib import Path

LINK = re.compile(r'(<a href=")(\.\./[^"#]*)(#[^"]*)?"')
PAGE = """<!DOCTYPE html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>{title}</title>
<body style="font-family: sans-serif; margin: 2em">
<p><a href="{home}">Manual</a></p>
<h1>{title}</h1>
{content}
</body>
</html>
"""


class Sources:
    """The pages of the repository's files and folders."""

    def __init__(self, site: Path) -> None:
        self.site = site
        self.written: set[Path] = set()

    def publish(self, source: Path) -> Path:
        """Writes the page of a file or folder unless that is done, and returns the page's path."""
        page = self.site / "repository" / f"{source}.html"
        if page in self.written:
            return page
        self.written.add(page)
        content = self.listing(source, page) if source.is_dir() else text_of(source)
        home = relative_url(self.site / "index.html", page)
        page.parent.mkdir(parents=True, exist_ok=True)
        page.write_text(PAGE.format(title=html.escape(str(source)), home=home, content=content), encoding="utf-8")
        return page

    def listing(self, folder: Path, page: Path) -> str:
        items = []
        for file in tracked_files(folder):
            url = relative_url(self.publish(file), page)
            name = html.escape(str(file.relative_to(folder)))
            items.append(f'<li><a href="{url}">{name}</a></li>')
        return "<ul>\n" + "\n".join(items) + "\n</ul>"


def tracked_files(folder: Path) -> list[Path]:
    """Leaves out what Git does not know, such as builds and somebody's keys."""
    names = subprocess.check_output(["git", "ls-files", "--", folder], text=True)
    return [Path(name) for name in names.splitlines() if Path(name).is_file()]


def text_of(file: Path) -> str:
    try:
        text = file.read_text(encoding="utf-8")
    except UnicodeDecodeError:
        return "<p>This file is not text. A checkout of the repository has it.</p>"
    return f'<pre style="white-space: pre-wrap">{html.escape(text)}</pre>'


def relative_url(target: Path, page: Path) -> str:
    return html.escape(os.path.relpath(target, page.parent))


def source_of(url: str, folder_in_docs: Path) -> Path | None:
    """The file outside docs/ to which a link leads; None for a link within the manual, or to nothing."""
    target = Path(os.path.normpath(folder_in_docs / url))
    if not target.parts or target.parts[0] in ("docs", ".."):
        return None
    # mdBook has changed the ending of every link to a Markdown file.
    if target.suffix == ".html" and not target.exists():
        target = target.with_suffix(".md")
    return target if target.exists() else None


def redirect_links(page: Path, sources: Sources) -> None:
    folder_in_docs = Path("docs") / page.parent.relative_to(sources.site)

    def redirect(link: re.Match[str]) -> str:
        source = source_of(link[2], folder_in_docs)
        if source is None:
            return link[0]
        # A source is shown as plain text, which has no anchors.
        return f'{link[1]}{relative_url(sources.publish(source), page)}"'

    text = page.read_text(encoding="utf-8")
    page.write_text(LINK.sub(redirect, text), encoding="utf-8")


def main() -> None:
    site = Path(sys.argv[1])
    sources = Sources(site)
    for page in sorted(site.rglob("*.html")):
        redirect_links(page, sources)


if __name__ == "__main__":
    main()
