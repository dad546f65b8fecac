"""Tests of the release check. `tools/lint quick` runs them."""
