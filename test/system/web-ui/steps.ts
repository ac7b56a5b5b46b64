// What a user does on a page. TEPUI_TEST_SCREENSHOTS names a directory for pictures of the pages.
import { join } from "node:path";
import type { Page } from "playwright-core";

export function press(page: Page, name: string): Promise<void> {
  return page.getByRole("button", { name, exact: true }).first().click();
}

export function pressInDialog(page: Page, name: string): Promise<void> {
  return page.getByRole("dialog").getByRole("button", { name, exact: true }).click();
}

export function follow(page: Page, name: string): Promise<void> {
  return page.getByRole("link", { name, exact: true }).first().click();
}

export function see(page: Page, text: string | RegExp): Promise<void> {
  return page.getByText(text).filter({ visible: true }).first().waitFor();
}

export async function typeDefinition(page: Page, text: string): Promise<void> {
  await page.getByRole("textbox", { name: "Definition in YAML" }).press("Control+a");
  await page.keyboard.insertText(text);
}

/** The next request with this method reaches the cluster, and its response is lost. */
export async function loseResponse(page: Page, method: string, url: RegExp): Promise<void> {
  const wrap = `{
    const send = window.fetch;
    window.fetch = async (url, request) => {
      const response = await send(url, request);
      if (request?.method !== "${method}" || !${url}.test(url)) return response;
      window.fetch = send;
      throw new TypeError("Failed to fetch");
    };
    undefined;
  }`;
  await page.evaluate(wrap);
}

export async function photograph(page: Page, name: string): Promise<void> {
  const directory = process.env.TEPUI_TEST_SCREENSHOTS;
  if (directory) await page.screenshot({ path: join(directory, `${name.replace(/\W+/g, "-")}.png`) });
}
