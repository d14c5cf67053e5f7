// A zoomable SVG view that initially fits its container. Panning uses native scrolling, which provides momentum,
// keyboard control and scroll bars, and lets a swipe on an unzoomed plan scroll the page.

import { el, svg } from "../dom.js";
import { translate } from "../i18n.js";
import { iconButton } from "../ui.js";

const STEP = 1.6;
const FITTED_PIXELS = 77; // maximum size of a typical desk's side before zooming
const ZOOMED_PIXELS = 200; // size of a typical desk's side at maximum zoom
const CENTRE = 0.6; // the share of the view in which a desk shows its neighbours, and no bar covers it
const SETTLE_MS = 150;
const SLACK_PIXELS = 4; // a mouse movement below this still counts as a click

export class Viewport {
  /** `pans(event)` returns whether a mouse drag that starts with this pointerdown event pans the view. */
  constructor(label, pans = (_event) => true) {
    this.zoom = 1;
    this.fitted = "100%"; // the drawing's CSS width at zoom 1
    this.desks = 1; // the drawing's width, measured in typical desks
    this.viewBox = "";
    this.settling = 0; // timer that repaints the drawing once zooming stops
    this.drawing = svg("svg");
    this.lens = el("div", {}, this.drawing);
    this.sheet = el("div", { class: "plan-sheet" }, this.lens);
    this.node = el(
      "div",
      { class: "plan-view", role: "group", tabindex: 0, "aria-label": label },
      this.sheet,
    );
    const button = (name, words, by) =>
      iconButton(name, words, () => this.zoomBy(by), { data: { zoom: name } });
    this.buttons = el(
      "div",
      { class: "plan-zoom" },
      button("minus", translate("plan.zoomOut"), 1 / STEP),
      button("plus", translate("plan.zoomIn"), STEP),
      button("fit", translate("plan.fit"), 0),
    );
    this.node.addEventListener("keydown", (event) => {
      const by = { "+": STEP, "=": STEP, "-": 1 / STEP, 0: 0 }[event.key];
      if (by !== undefined && !event.ctrlKey && !event.metaKey) this.zoomBy(by);
    });
    this.node.addEventListener(
      "wheel",
      (event) => {
        if (!event.ctrlKey && !event.metaKey) return; // browsers report a touchpad pinch as Ctrl+wheel
        event.preventDefault();
        this.zoomBy(Math.exp(Math.max(-30, Math.min(30, -event.deltaY)) / 100), event);
      },
      { passive: false },
    );
    this.followFingers();
    this.followMouse(pans);
  }

  /** Set the area of the plan that the view covers. `usual` is the side length of a typical desk. */
  frame({ x, y, width, height }, usual, largest = FITTED_PIXELS) {
    this.desks = width / usual;
    this.fitted = `min(100%, var(--plan-height, 65svh) * ${width / height}, ${this.desks * largest}px)`;
    const viewBox = `${x} ${y} ${width} ${height}`;
    // Setting viewBox lays out all desks again, so set it only when it changes.
    if (viewBox !== this.viewBox) this.drawing.setAttribute("viewBox", viewBox);
    this.viewBox = viewBox;
    this.sheet.style.aspectRatio = `${width} / ${height}`;
    this.resize();
  }

  resize() {
    this.sheet.style.width = `calc(${this.zoom} * ${this.fitted})`;
    this.node.style.overflow = this.zoom > 1 ? "auto" : "";
  }

  /** Zoom by `factor` around a screen point, by default the centre of the view. A factor of 0 fits the whole plan. */
  zoomBy(factor, around) {
    const [view, before] = [this.node, this.sheet].map((each) => each.getBoundingClientRect());
    if (!before.width) return;
    const x = around?.clientX ?? view.left + view.width / 2;
    const y = around?.clientY ?? view.top + view.height / 2;
    const most = Math.max(2, (this.zoom * this.desks * ZOOMED_PIXELS) / before.width);
    this.zoom = Math.max(1, Math.min(most, this.zoom * factor));
    // While zooming, only scale the painted drawing with CSS. Layout and repaint happen once the zoom settles.
    const { style } = this.lens;
    style.width ||= `${before.width}px`;
    style.willChange = "transform";
    this.resize();
    const after = this.sheet.getBoundingClientRect();
    style.scale = String(after.width / Number.parseFloat(style.width));
    clearTimeout(this.settling);
    this.settling = setTimeout(() => this.lens.removeAttribute("style"), SETTLE_MS);
    const grown = after.width / before.width;
    this.node.scrollBy(after.left + (x - before.left) * grown - x, after.top + (y - before.top) * grown - y);
  }

  /** Pan the client rectangle returned by `where()` to the centre, unless it is well within the view. The page does not scroll. */
  reveal(where, always = false) {
    if (this.zoom === 1) return;
    const [view, it] = [this.node.getBoundingClientRect(), where()];
    const [x, y] = [it.left + it.right - view.left - view.right, it.top + it.bottom - view.top - view.bottom];
    if (always || Math.abs(x) > view.width * CENTRE || Math.abs(y) > view.height * CENTRE)
      this.node.scrollBy(x / 2, y / 2);
  }

  followFingers() {
    /** @type {{clientX: number, clientY: number, span: number} | null} */
    let last = null;
    const pinch = (event) => {
      const [a, b] = event.touches;
      const now = b && {
        clientX: (a.clientX + b.clientX) / 2,
        clientY: (a.clientY + b.clientY) / 2,
        span: Math.hypot(a.clientX - b.clientX, a.clientY - b.clientY) || 1,
      };
      if (now && last && event.type === "touchmove") {
        if (event.cancelable) event.preventDefault();
        this.zoomBy(now.span / last.span, last);
        this.node.scrollBy(last.clientX - now.clientX, last.clientY - now.clientY);
      }
      last = now;
    };
    for (const type of ["touchstart", "touchmove"])
      this.node.addEventListener(type, pinch, { passive: false });
  }

  followMouse(pans) {
    /** @type {PointerEvent | null} */
    let last = null;
    this.drawing.addEventListener("pointerdown", (event) => {
      last = event.pointerType === "mouse" && this.zoom > 1 && pans(event) ? event : null;
    });
    this.node.addEventListener("pointermove", (event) => {
      if (!event.buttons) last = null;
      if (!last) return;
      const [x, y] = [last.clientX - event.clientX, last.clientY - event.clientY];
      if (!this.node.hasPointerCapture(event.pointerId) && Math.hypot(x, y) < SLACK_PIXELS) return;
      this.node.setPointerCapture(event.pointerId); // prevents the drag from ending in a click on a desk
      this.node.scrollBy(x, y);
      last = event;
    });
  }
}
