// Icons that the initial page load does not need, in the same format as `ICONS` in dom.js.

export const LATE_ICONS = {
  bell: "M6 16V10a6 6 0 0 1 12 0v6l2 2H4zM10 21h4",
  download: "M12 4v11M7.5 11L12 15.5 16.5 11M5 20h14",
  logout: "M14 4H5v16h9M10 12h10M16.5 8.5L20 12l-3.5 3.5",
  print: "M7 9V4h10v5M7 17H4V9h16v8h-3M7 14h10v6H7z",
  refresh: "M19 12a7 7 0 1 1-2-5l2 2M19 4v5h-5",
  trash: "M5 7h14M10 7V4h4v3M7 7l1 13h8l1-13",
  user: "M12 11.5a3.75 3.75 0 1 0 0-7.5 3.75 3.75 0 0 0 0 7.5zM4.5 20c.8-4 3.7-5.5 7.5-5.5s6.7 1.5 7.5 5.5",
  users:
    "M9 11a3.5 3.5 0 1 0 0-7 3.5 3.5 0 0 0 0 7zM3 19c.5-3.5 2.8-5 6-5s5.5 1.5 6 5M16 4.5a3.5 3.5 0 0 1 0 6.5M18 14.5c1.8.8 2.8 2.3 3 4.5",
};
