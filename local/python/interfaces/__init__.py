"""Tools of other projects try the HTTP API, the parsers and the stand-in for GitLab."""
