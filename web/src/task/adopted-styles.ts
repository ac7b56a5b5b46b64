// xterm.js puts its colors in `style` elements, which the web UI's content security policy forbids because injected markup could
// contain them. Constructed style sheets are allowed, so this module substitutes them.

/** Runs `callback`. Each `style` element that it creates is backed by a constructed style sheet. */
export function withStyleSheets(callback: () => void): void {
  const create = document.createElement.bind(document);
  const createPatched = (name: string, options?: ElementCreationOptions): HTMLElement =>
    name === "style" ? backWithStyleSheet(create("template")) : create(name, options);
  document.createElement = createPatched as Document["createElement"];
  try {
    callback();
  } finally {
    // Restores the inherited `createElement`.
    Reflect.deleteProperty(document, "createElement");
  }
}

/** Forwards the element's text to a style sheet, and removes the sheet with the element. */
function backWithStyleSheet(element: HTMLElement): HTMLElement {
  const sheet = new CSSStyleSheet();
  document.adoptedStyleSheets.push(sheet);
  const remove = (): void => {
    document.adoptedStyleSheets = document.adoptedStyleSheets.filter((other) => other !== sheet);
    Element.prototype.remove.call(element);
  };
  return Object.defineProperties(element, {
    textContent: { set: (css: string) => sheet.replaceSync(css) },
    remove: { value: remove },
  });
}
