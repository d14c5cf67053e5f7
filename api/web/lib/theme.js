// Light and dark themes. The theme follows the system setting until the user picks one, which is saved in localStorage.

import { Listeners } from "./listeners.js";

const KEPT = "theme";
const listeners = new Listeners();

export const THEMES = ["auto", "light", "dark"];

/** Return the theme setting: "auto", "light" or "dark". */
export const theme = () => document.documentElement.dataset.theme || "auto";

/** Return whether the dark theme is in effect, by choice or by the system setting. */
export const isDark = () =>
  theme() === "auto" ? matchMedia("(prefers-color-scheme: dark)").matches : theme() === "dark";

/** Apply and save a theme, then notify listeners. */
export function useTheme(chosen) {
  if (chosen === "auto") {
    delete document.documentElement.dataset.theme;
    localStorage.removeItem(KEPT);
  } else {
    document.documentElement.dataset.theme = chosen;
    localStorage.setItem(KEPT, chosen);
  }
  listeners.call();
}

/** Call `listener` whenever the user picks a theme. */
export const onTheme = listeners.add;

const kept = localStorage.getItem(KEPT) ?? "";
if (THEMES.includes(kept)) document.documentElement.dataset.theme = kept;
