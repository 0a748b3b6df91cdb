"""The tests that follow a page of the manual as a reader would."""
