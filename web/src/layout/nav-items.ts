// The items of the sidebar navigation, in display order.
import type { IconName } from "../components/icons.tsx";

interface NavPage {
  readonly page: string;
  readonly title: string;
}

interface NavItem extends NavPage {
  readonly icon: IconName;
  /** The pages that share this item, its own first. Tabs keep the sidebar short enough for a laptop's screen. */
  readonly tabs?: readonly NavPage[];
}

export const NAV_GROUPS: readonly (readonly [string, readonly NavItem[]])[] = [
  [
    "",
    [
      { page: "", title: "Overview", icon: "overview" },
      { page: "why", title: "Pending", icon: "pending" },
      { page: "preemptions", title: "Preemptions", icon: "preemptions" },
      withTabs("Timeline", "timeline", { timeline: "Notable events", compare: "Compare", events: "Events" }),
      { page: "usage", title: "Usage", icon: "usage" },
    ],
  ],
  [
    "Workloads",
    [
      withTabs("Services", "services", { services: "All services", applications: "Applications" }),
      { page: "jobs", title: "Jobs", icon: "jobs" },
      withTabs("Docker", "docker", { containers: "Containers", docker: "Projects" }),
      withTabs("Kubernetes", "kubernetes", { kubernetes: "Clusters", pods: "Pods" }),
      { page: "spark", title: "Spark", icon: "spark" },
      withTabs("Tasks", "tasks", { tasks: "All tasks", frameworks: "Frameworks" }),
    ],
  ],
  [
    "Infrastructure",
    [
      { page: "masters", title: "Masters", icon: "masters" },
      withTabs("Agents", "agents", { agents: "All agents", maintenance: "Maintenance" }),
      { page: "volumes", title: "Volumes", icon: "volumes" },
      { page: "networks", title: "Networks", icon: "networks" },
      { page: "images", title: "Images", icon: "images" },
      withTabs("Allocation", "namespaces", { namespaces: "Namespaces", roles: "Roles", offers: "Offers" }),
      withTabs("Secrets and tokens", "key", { secrets: "Secrets", tokens: "Tokens" }),
    ],
  ],
];

/** @param titles of the tabs, by page */
function withTabs(title: string, icon: IconName, titles: Readonly<Record<string, string>>): NavItem {
  const tabs = Object.entries(titles).map(([page, name]) => ({ page, title: name }));
  return { page: tabs[0]?.page ?? "", title, icon, tabs };
}

/** Returns the item that a list or a details page belongs to. */
export function findNavItem(path: string): NavItem | undefined {
  const [list] = path.split("/");
  return NAV_GROUPS.flatMap(([, items]) => items).find((item) =>
    (item.tabs ?? [item]).some(({ page }) => page === list),
  );
}

/** The label of the modifier key for keyboard shortcuts. */
export const MODIFIER_KEY = /Mac|iPhone|iPad/.test(navigator.userAgent) ? "⌘" : "Ctrl";
