// Walks through a page with the keyboard.

/** Besides the controls, parts that scroll take a stop. */
const SPARE_STOPS = 25;

/** Runs in the page. It records each control that gets the focus from now on, and returns their number. */
function startWalk() {
  const isUsable = (control) => control.checkVisibility({ visibilityProperty: true }) && !control.disabled;
  const controls = [...document.querySelectorAll("a[href], button, input, select, textarea, summary")].filter(
    isUsable,
  );
  const unreached = new Set(controls);
  const record = (event) => unreached.delete(event.target);
  const focused = document.activeElement;
  focused.blur();
  addEventListener("focusin", record);
  controls.at(-1).focus();
  window.isWalkOver = () => unreached.size === 0;
  window.endWalk = () => {
    removeEventListener("focusin", record);
    document.activeElement.blur();
    focused.focus();
    for (const part of document.querySelectorAll("html, .side-content, .scroll")) part.scrollTo(0, 0);
    return [...unreached].filter(isUsable).map((control) => control.outerHTML);
  };
  return controls.length;
}

/** The HTML of each control that the keyboard does not reach. It walks backwards, since a terminal keeps Tab for itself. */
export async function unreachedByKeyboard(page) {
  const count = await page.evaluate(startWalk);
  for (let stop = 0; stop < count + SPARE_STOPS; stop++) {
    if (await page.evaluate(() => window.isWalkOver())) break;
    await page.keyboard.press("Shift+Tab");
  }
  return page.evaluate(() => window.endWalk());
}
