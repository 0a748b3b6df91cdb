"""The long checks before a release, and its archive."""
