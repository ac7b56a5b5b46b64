// The layout around every page: sidebar, connection banner, time slider and search dialog.
import { type ReactNode, useState } from "react";
import { Account } from "../access/account.tsx";
import { useIsOutdated, useView } from "../api/history.ts";
import { Icon } from "../components/icons.tsx";
import { Link } from "../components/link.tsx";
import { formatNumber } from "../format.ts";
import { useUiLocation } from "../navigation.ts";
import { useTimeZone } from "../time-zone.ts";
import { ConnectionBanner } from "./connection-banner.tsx";
import { ErrorBoundary } from "./error-boundary.tsx";
import { HistoryBanner } from "./history-banner.tsx";
import { NamespaceSwitcher } from "./namespace-switcher.tsx";
import { findNavItem, MODIFIER_KEY, NAV_GROUPS } from "./nav-items.ts";
import { openSearch, Search } from "./search.tsx";
import { TimeSlider } from "./time-slider.tsx";

export function Layout({ children }: { readonly children: ReactNode }) {
  const { page } = useUiLocation();
  /** The page on which the mobile menu was opened. Navigating to another page closes the menu. */
  const [menuPage, setMenuPage] = useState<string | null>(null);
  if (menuPage !== null && menuPage !== page) setMenuPage(null);
  const isOpen = menuPage === page;
  const currentItem = findNavItem(page);
  const isOutdated = useIsOutdated();
  // Rerenders the layout when the time zone changes.
  useTimeZone();
  return (
    <>
      <a className="skip-link" href="#main">
        Skip to content
      </a>
      <header className="sidebar">
        <div className="brand">
          <Link page="" className="name">
            <svg viewBox="0 0 16 16" aria-hidden="true">
              <path d="M1 14 4 4h8l3 10z" />
            </svg>
            Tepui
          </Link>
          <button type="button" className="search-button" onClick={openSearch}>
            <Icon name="search" /> Search <kbd>{MODIFIER_KEY} K</kbd>
          </button>
          <button
            type="button"
            className="menu"
            aria-expanded={isOpen}
            aria-controls="main-nav"
            aria-label="Menu"
            onClick={() => setMenuPage(isOpen ? null : page)}
          >
            <Icon name="menu" />
          </button>
        </div>
        <nav id="main-nav" aria-label="Main" className={isOpen ? "open" : undefined}>
          <NamespaceSwitcher />
          {NAV_GROUPS.map(([group, items]) => (
            <ul key={group} aria-label={group === "" ? "Cluster" : group}>
              {group !== "" && (
                <li className="group" aria-hidden="true">
                  {group}
                </li>
              )}
              {items.map((item) => (
                <li key={item.page}>
                  <Link page={item.page} isCurrent={item === currentItem}>
                    <Icon name={item.icon} />
                    {item.title}
                    {item.page === "why" && <PendingBadge />}
                  </Link>
                </li>
              ))}
            </ul>
          ))}
        </nav>
      </header>
      <div className="content">
        <div>
          <ConnectionBanner />
          <HistoryBanner />
        </div>
        <main id="main" tabIndex={-1} aria-busy={isOutdated}>
          <Account />
          <SectionTabs />
          <ErrorBoundary key={page}>{children}</ErrorBoundary>
        </main>
        <TimeSlider />
      </div>
      <Search />
    </>
  );
}

/** The related pages that share an item of the sidebar. */
function SectionTabs() {
  const { page } = useUiLocation();
  const { title, tabs = [] } = findNavItem(page) ?? {};
  if (!tabs.some((tab) => tab.page === page)) return null;
  return (
    <nav className="tabs section-tabs" aria-label={`${title} pages`}>
      {tabs.map((tab) => (
        <Link key={tab.page} page={tab.page} isCurrent={tab.page === page}>
          {tab.title}
        </Link>
      ))}
    </nav>
  );
}

function PendingBadge() {
  const { data } = useView("queue", { limit: "0" });
  if (data === null || data.total === 0) return null;
  return (
    <span className="badge">
      {formatNumber(data.total)}
      <span className="visually-hidden"> pending</span>
    </span>
  );
}
