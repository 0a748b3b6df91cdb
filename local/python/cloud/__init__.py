"""The stack on AWS: its template, and the local cloud that runs it."""
