// Find out why a service has its number of instances.
import { assertAccessible, type Errand } from "../errand-site.ts";

const RUN = "tepui service run idler --image busybox --mem 16 -n 2 --max-instances 3 --cpu-target 70";

export const errands: Errand[] = [
  {
    name: "autoscaling: a service's page has its policy and its decisions",
    async run(site) {
      await site.as("kim", `${RUN} --stabilization-window 0 -- 'trap exit TERM; sleep 9999 & wait'`);
      const page = await site.open("kim");
      for (const name of ["Services", "shop/idler"])
        await page.getByRole("link", { name, exact: true }).first().click();
      await page.getByText("1 to 3 instances, with a target of 70% CPU").waitFor();
      await page.getByText(/^Scaled from 2 to 1 at .*: CPU use is \d+%/).waitFor();
      await assertAccessible(page);
      await site.as("kim", "tepui service rm idler");
    },
  },
];
