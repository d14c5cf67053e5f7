"""WebKit and Firefox rasterise a drawing from a diagram editor as it is drawn."""

from base64 import b64decode, b64encode

import pytest

from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD
from tests.browser.support.drawings import DRAWINGS, assert_dark_on_light
from tests.other_browsers.steps import log_in, visit

pytestmark = [pytest.mark.asyncio(loop_scope="session"), pytest.mark.timeout(300)]

CHOOSE_LOGO = """(content) => {
  const bytes = Uint8Array.from(atob(content), (character) => character.charCodeAt(0));
  const chosen = new DataTransfer();
  chosen.items.add(new File([bytes], "drawing.svg", { type: "image/svg+xml" }));
  document.querySelector(".admin-logo img").removeAttribute("src");
  const input = document.querySelector("[name=logo]");
  input.files = chosen.files;
  input.dispatchEvent(new Event("change"));
}"""
PREVIEW = """() => {
  const image = document.querySelector(".admin-logo img");
  if (!image.src || !image.complete || !image.naturalWidth) return null;
  const canvas = document.createElement("canvas");
  canvas.width = image.naturalWidth;
  canvas.height = image.naturalHeight;
  canvas.getContext("2d").drawImage(image, 0, 0);
  return canvas.toDataURL().split(",")[1];
}"""


async def test_logo_is_rasterised_dark_on_light(cluster, window):
    await visit(window, cluster.urls[0])
    await log_in(window, ADMIN_LOGIN, ADMIN_PASSWORD)
    await window.call("() => location.assign('#/admin/organisation')")
    await window.see(".admin-logo")
    for drawing in DRAWINGS.values():
        await window.call(CHOOSE_LOGO, b64encode(drawing).decode())
        assert_dark_on_light(b64decode(await window.until(PREVIEW)))
