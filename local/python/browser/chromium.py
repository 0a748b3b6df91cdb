"""Starts headless Chromium for the tests of the page, and checks how a view looks.

usage: chromium.py    finds Chromium, or installs Debian's package as root, and prints its path

MUSTER_BROWSER can name a Chromium or Chrome that is not on PATH. MUSTER_SCREENSHOTS names a folder for a picture of each view.
"""

import contextlib
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from typing import Any

from playwright.sync_api import Browser, Locator, Page, expect, sync_playwright

NAMES = ("chromium", "chromium-browser", "google-chrome", "google-chrome-stable")
# The browser may call only the servers under test.
ARGUMENTS = [
    "--disable-gpu",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
]
# Much longer than any step takes on a busy machine. A step continues when the page shows the expected content.
LIMIT_MS = 120_000
SCREEN = {"width": 1280, "height": 800}
TELEPHONE = {"width": 360, "height": 740}
# Finds text with less contrast to its background than level AA of WCAG 2 requires.
CONTRAST = """() => {
  const channels = (colour) => colour.match(/[0-9.]+/g).map(Number);
  const light = (colour) => {
    const [r, g, b] = channels(colour).map((value) => value / 255).map((v) => (v <= 0.04045 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4));
    return 0.2126 * r + 0.7152 * g + 0.0722 * b;
  };
  const behind = (element) => {
    for (let one = element; one; one = one.parentElement) {
      const colour = getComputedStyle(one).backgroundColor;
      if ((channels(colour)[3] ?? 1) === 1) return colour;
    }
    return "rgb(255, 255, 255)";
  };
  const found = [];
  for (const element of document.querySelectorAll("body *")) {
    const says = [...element.childNodes].some((node) => node.nodeType === Node.TEXT_NODE && node.textContent.trim() !== "");
    if (!says || element.closest("script, style, noscript, svg, .skip") || !element.checkVisibility()) continue;
    const [one, other] = [light(getComputedStyle(element).color), light(behind(element))].sort((a, b) => b - a);
    const ratio = (one + 0.05) / (other + 0.05);
    if (ratio < 4.5) found.push(`${ratio.toFixed(2)}: ${element.textContent.trim().slice(0, 60)}`);
  }
  return found;
}"""
# Finds elements that reach beyond the screen, or that hide a part of their content.
CUT_OFF = """() => [...document.querySelectorAll("body *")]
  .filter((one) => one.checkVisibility() && !one.closest(".skip, svg"))
  .filter((one) => one.getBoundingClientRect().right > document.documentElement.clientWidth + 1
    || (one.scrollWidth > one.clientWidth + 1 && one.clientWidth > 0 && !one.matches("input, select")))
  .map((one) => `${one.localName}: ${one.textContent.trim().slice(0, 60)}`)"""
# Finds addresses and paths with a line break inside, although they are short enough for a line of a telephone.
BROKEN_NAMES = """() => {
  const found = [];
  const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  while (texts.nextNode()) {
    const node = texts.currentNode;
    if (node.parentElement.closest("script, style, svg, pre, textarea")) continue;
    for (const word of node.data.matchAll(/\\S+[@/]\\S+/g)) {
      const range = new Range();
      range.setStart(node, word.index);
      range.setEnd(node, word.index + word[0].length);
      if (word[0].length <= 24 && new Set([...range.getClientRects()].map((line) => line.top)).size > 1) found.push(word[0]);
    }
  }
  return found;
}"""
UNLABELLED = """() => [...document.querySelectorAll("input, select, textarea")]
  .filter((one) => one.labels.length === 0).map((one) => one.outerHTML)"""
FAULTS = {"is cut off": CUT_OFF, "has too little contrast": CONTRAST, "has no label": UNLABELLED, "has a line break": BROKEN_NAMES}


def program() -> str:
    given = os.environ.get("MUSTER_BROWSER")
    if given:
        if not shutil.which(given):
            sys.exit(f"MUSTER_BROWSER is {given}, which is not a program")
        return given
    found = next(filter(None, map(shutil.which, NAMES)), None)
    if found:
        return found
    if os.geteuid() != 0 or not shutil.which("apt-get"):
        sys.exit("this test needs Chromium: install it (Debian's package is chromium), or set MUSTER_BROWSER to its path")
    print("installing Debian's package chromium (once)", file=sys.stderr, flush=True)
    for words in (["update"], ["install", "--yes", "--no-install-recommends", "chromium"]):
        done = subprocess.run(["apt-get", "--quiet", *words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        if done.returncode != 0:
            sys.exit(f"apt-get {words[0]} failed:\n{done.stdout[-2000:]}")
    return shutil.which("chromium") or sys.exit("Debian's package chromium is installed, but there is no program chromium")


@contextlib.contextmanager
def started() -> Iterator[Browser]:
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=program(), args=ARGUMENTS, chromium_sandbox=os.geteuid() != 0)
        expect.set_options(timeout=LIMIT_MS)
        try:
            yield browser
        finally:
            browser.close()


def new_page(browser: Browser, url: str) -> tuple[Page, list[str]]:
    """Returns a page with its own cookies, and a list that collects the errors which the browser reports while it shows `url`."""
    context = browser.new_context(locale="en-GB", timezone_id="UTC", viewport=SCREEN)
    context.set_default_timeout(LIMIT_MS)
    page = context.new_page()
    errors: list[str] = []
    page.on("pageerror", lambda error: errors.append(str(error)) if page.url.startswith(url) else None)
    page.on("console", lambda message: errors.append(message.text) if message.type == "error" and page.url.startswith(url) else None)
    return page, errors


def api(page: Page, path: str) -> dict[str, Any]:
    """Reads from the API of the page, without a token."""
    return dict(page.request.get(page.url.split("#")[0] + path).json())


def answer(page: Page, pattern: str, body: object) -> None:
    """From now on, the test answers these calls of the page."""
    page.route(re.compile(pattern), lambda route: route.fulfill(json=body))


def open_view(page: Page, name: str) -> None:
    """Follows a link of the header, and waits for its view. Until then the page shows the old view, whose links can have the same names."""
    link = page.get_by_role("navigation").get_by_role("link", name=re.compile(rf"^{name}( \d+\+?)?$"))
    link.click()
    expect(link.first).to_have_attribute("aria-current", "true")
    expect(page.locator("main")).not_to_have_attribute("aria-busy", "true")


def read_again(page: Page) -> None:
    """Lets the page replace its view now. By itself, it does so after some seconds."""
    page.locator("main > section").evaluate("view => { view.dataset.old = ''; document.dispatchEvent(new Event('visibilitychange')); }")
    expect(page.locator("[data-old]")).to_have_count(0)


def read_until(page: Page, wanted: Locator) -> None:
    pause_ms = 300
    for _ in range(LIMIT_MS // pause_ms):
        if wanted.count() > 0:
            break
        page.wait_for_timeout(pause_ms)
        read_again(page)
    expect(wanted).to_be_visible()


def look(page: Page, name: str) -> None:
    """Checks the present view on a telephone and a wide screen, in light and dark colours."""
    for size, scheme in ((TELEPHONE, "dark"), (SCREEN, "light")):
        page.set_viewport_size(size)
        page.emulate_media(color_scheme=scheme)
        for fault, script in FAULTS.items():
            if found := page.evaluate(script):
                sys.exit(f"FAILED: in the view '{name}' ({size['width']} pixels, {scheme}), this {fault}: {found}")
        if folder := os.environ.get("MUSTER_SCREENSHOTS"):
            page.screenshot(path=f"{folder}/{name.replace(' ', '-')}-{size['width']}.png", full_page=True)


if __name__ == "__main__":
    print(program())
