"""Checks the built site: python3 site_links.py SITE.

Every link has to lead to a file of the site and to an anchor in it, and no page may load anything from the internet.
"""

import os
import sys
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit


class Page(HTMLParser):
    """The anchors of a page, and the URLs that it names."""

    def __init__(self, path: Path) -> None:
        super().__init__()
        self.anchors: set[str] = set()
        # Each is a tag and its URL.
        self.references: list[tuple[str, str]] = []
        self.feed(path.read_text(encoding="utf-8"))

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        for name, value in attrs:
            if not value or tag == "base":
                continue
            if name == "id":
                self.anchors.add(value)
            elif name in ("href", "src"):
                self.references.append((tag, value))


def fault_of(tag: str, url: str, path: Path, site: Path, pages: dict[Path, Page]) -> str | None:
    """What is wrong with a URL that the page at `path` names."""
    parts = urlsplit(url)
    if parts.scheme or parts.netloc:
        return None if tag == "a" else "is loaded from the internet"
    target = Path(os.path.normpath(path.parent / unquote(parts.path))) if parts.path else path
    if not target.is_relative_to(site) or not target.is_file():
        return "is no file of the site"
    if parts.fragment and target in pages and unquote(parts.fragment) not in pages[target].anchors:
        return "names no heading of that page"
    return None


def main() -> None:
    site = Path(sys.argv[1]).absolute()
    pages = {path: Page(path) for path in sorted(site.rglob("*.html"))}
    if not pages:
        sys.exit(f"error: {site} has no pages")
    faults = []
    for path, page in pages.items():
        for tag, url in page.references:
            fault = fault_of(tag, url, path, site, pages)
            if fault:
                faults.append(f"{path.relative_to(site)}: {url} {fault}")
    if faults:
        sys.exit("error: mend these links in docs/:\n" + "\n".join(faults))


if __name__ == "__main__":
    main()
