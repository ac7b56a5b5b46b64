// The items of the sidebar navigation, in display order.
import type { IconName } from "../components/icons.tsx";

interface NavItem {
  readonly page: string;
  readonly title: string;
  readonly icon: IconName;
}

export const NAV_GROUPS: readonly (readonly [string, readonly NavItem[]])[] = [
  [
    "",
    [
      { page: "", title: "Overview", icon: "overview" },
      { page: "why", title: "Pending", icon: "pending" },
    ],
  ],
  [
    "Workloads",
    [
      { page: "services", title: "Services", icon: "services" },
      { page: "jobs", title: "Jobs", icon: "jobs" },
      { page: "tasks", title: "Tasks", icon: "tasks" },
      { page: "frameworks", title: "Frameworks", icon: "frameworks" },
    ],
  ],
  [
    "Infrastructure",
    [
      { page: "masters", title: "Masters", icon: "masters" },
      { page: "agents", title: "Agents", icon: "agents" },
      { page: "maintenance", title: "Maintenance", icon: "maintenance" },
    ],
  ],
  [
    "Allocation",
    [
      { page: "namespaces", title: "Namespaces", icon: "namespaces" },
      { page: "usage", title: "Usage", icon: "usage" },
      { page: "roles", title: "Roles", icon: "roles" },
      { page: "offers", title: "Offers", icon: "offers" },
    ],
  ],
  [
    "History",
    [
      { page: "timeline", title: "Timeline", icon: "timeline" },
      { page: "compare", title: "Compare", icon: "compare" },
      { page: "events", title: "Events", icon: "events" },
    ],
  ],
];

/** The label of the modifier key for keyboard shortcuts. */
export const MODIFIER_KEY = /Mac|iPhone|iPad/.test(navigator.userAgent) ? "⌘" : "Ctrl";
