"""The tests of the page in headless Chromium."""
