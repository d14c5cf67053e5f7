// Runs before the page's other scripts. It says what to do if the page cannot work here, and adds what the oldest
// supported browsers lack. It is a classic script in old syntax, so that it runs where the modules cannot be parsed.

function showOnly(english, russian) {
  const notice = document.createElement("main");
  notice.setAttribute("role", "alert");
  notice.textContent = document.documentElement.lang === "ru" ? russian : english;
  document.body.textContent = "";
  document.body.appendChild(notice);
}

function hasStorage() {
  try {
    return Boolean(localStorage && sessionStorage);
  } catch (_error) {
    return false;
  }
}

// Popovers came with exactly the versions that `oldestBrowsers` in package.json names.
if (!("showPopover" in HTMLElement.prototype)) {
  showOnly(
    "This browser is too old: update it, or on an iPhone or iPad install iOS 17 or newer.",
    "Браузер устарел: обновите его, а на iPhone или iPad установите iOS 17 или новее.",
  );
} else if (!hasStorage()) {
  showOnly(
    "This browser blocks site data: allow cookies and site data for this site in its settings, then reload the page.",
    "Браузер запрещает сайту хранить данные: разрешите в настройках файлы cookie и данные для этого сайта и обновите страницу.",
  );
}

if (!Map.groupBy) {
  Map.groupBy = (items, keyOf) => {
    const groups = new Map();
    Array.from(items).forEach((item, index) => {
      const key = keyOf(item, index);
      if (!groups.has(key)) groups.set(key, []);
      groups.get(key).push(item);
    });
    return groups;
  };
}
