"""Prints the bytes of a vault's slices that are not freed.

Usage: slice_bytes.py INDEX, where INDEX is the `index.db` of the vault's owner.
"""

import sqlite3
import sys

index = sqlite3.connect(sys.argv[1])
(total_bytes,) = index.execute("SELECT SUM(size) FROM slices WHERE NOT is_freed").fetchone()
print(total_bytes)
