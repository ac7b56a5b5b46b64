// The search dialog for pages and cluster objects, and the global keyboard shortcuts.
import { useEffect, useEffectEvent, useRef, useState } from "react";
import { useHistoryQuery } from "../api/history.ts";
import type { View } from "../api/views.ts";
import { Icon, type IconName } from "../components/icons.tsx";
import { StateLabel } from "../components/status.tsx";
import { navigateTo, useUiLocation } from "../navigation.ts";
import { locationOf, OBJECT_KINDS } from "../pool/object-kinds.ts";
import { MODIFIER_KEY, NAV_GROUPS } from "./nav-items.ts";

interface SearchResult {
  readonly key: string;
  readonly icon: IconName;
  readonly title: string;
  readonly kind: string;
  readonly state: string | null;
  readonly page: string;
  readonly query?: Readonly<Record<string, string>>;
}

const PAGE_RESULTS: readonly SearchResult[] = NAV_GROUPS.flatMap(([, items]) => items).flatMap((item) =>
  [item, ...(item.tabs ?? []).filter(({ title }) => !title.startsWith("All "))].map(({ page, title }) => ({
    key: `page ${title}`,
    icon: item.icon,
    title,
    kind: "page",
    state: null,
    page,
  })),
);

type SearchHit = View<"find">["found"][number];

function toResult(hit: SearchHit): SearchResult {
  const { kind, id, name, state, frameworkId = "" } = hit;
  const { icon, label } = OBJECT_KINDS[kind];
  return {
    key: `${kind} ${frameworkId} ${id}${kind === "framework" ? ` ${name}` : ""}`,
    icon,
    title: name,
    kind: label,
    state,
    ...locationOf(hit),
  };
}

const OPEN_EVENT = "tepui-search";

export function openSearch(): void {
  window.dispatchEvent(new Event(OPEN_EVENT));
}

/** The page that each key opens after `g`. */
const GO_TO_PAGES: Readonly<Record<string, string>> = {
  o: "",
  w: "why",
  s: "services",
  j: "jobs",
  t: "tasks",
  f: "frameworks",
  a: "agents",
  r: "roles",
  e: "events",
};

function isTyping({ target }: KeyboardEvent): boolean {
  return (
    target instanceof HTMLElement &&
    target.matches("input:not([type=range]), textarea, select, [contenteditable], .xterm *")
  );
}

export function Search() {
  const dialog = useRef<HTMLDialogElement>(null);
  const [isOpen, setOpen] = useState(false);
  const { at } = useUiLocation();
  const openPage = useEffectEvent((page: string) => navigateTo({ page, at, query: {} }));
  useEffect(() => {
    let isAfterG = false;
    const open = (): void => setOpen(true);
    const onKeyDown = (event: KeyboardEvent): void => {
      const isUnmodified = !event.metaKey && !event.ctrlKey && !event.altKey;
      const isShortcut = (event.metaKey || event.ctrlKey) && event.key.toLowerCase() === "k";
      if (isShortcut || (isUnmodified && event.key === "/" && !isTyping(event))) {
        event.preventDefault();
        open();
      } else if (isUnmodified && !isTyping(event) && dialog.current?.open !== true) {
        const page = isAfterG ? GO_TO_PAGES[event.key] : undefined;
        isAfterG = event.key === "g";
        if (page !== undefined) openPage(page);
      }
    };
    // Closes the dialog on a backdrop click. Safari does not support the `closedby` attribute.
    const onClick = (event: MouseEvent): void => {
      if (event.target === dialog.current) dialog.current?.close();
    };
    window.addEventListener(OPEN_EVENT, open);
    window.addEventListener("keydown", onKeyDown);
    window.addEventListener("click", onClick);
    return () => {
      window.removeEventListener(OPEN_EVENT, open);
      window.removeEventListener("keydown", onKeyDown);
      window.removeEventListener("click", onClick);
    };
  }, []);
  // Opens the dialog only after the input has rendered, so that the input gets the focus.
  useEffect(() => {
    if (isOpen) dialog.current?.showModal();
  }, [isOpen]);
  return (
    <dialog ref={dialog} className="search-dialog" aria-label="Search" onClose={() => setOpen(false)}>
      {isOpen && <SearchForm onDone={() => dialog.current?.close()} />}
    </dialog>
  );
}

function SearchForm({ onDone }: { readonly onDone: () => void }) {
  const { at } = useUiLocation();
  const [text, setText] = useState("");
  const [selectedIndex, setSelectedIndex] = useState(0);
  const [isSubmitted, setSubmitted] = useState(false);
  const { data, isLoading = false } = useHistoryQuery("find", { search: text, at }, false);
  const term = text.trim().toLowerCase();
  const pages = PAGE_RESULTS.filter(({ title }) => title.toLowerCase().includes(term));
  const matches = term === "" ? [] : (data?.found.map(toResult) ?? []);
  const results = term === "" ? pages : [...matches, ...pages];
  const current = results[Math.min(selectedIndex, results.length - 1)];
  const openResult = (result: SearchResult | undefined): void => {
    if (result === undefined) return;
    onDone();
    navigateTo({ page: result.page, at, query: result.query ?? {} });
  };
  // While the query loads, the results are those of an earlier text.
  const submit = useEffectEvent(() => {
    setSubmitted(false);
    openResult(current);
  });
  useEffect(() => {
    if (isSubmitted && !isLoading) submit();
  }, [isSubmitted, isLoading]);
  const move = (step: number): void =>
    setSelectedIndex((selectedIndex + step + results.length) % Math.max(1, results.length));
  return (
    <div className="search-form">
      <input
        role="combobox"
        aria-expanded={results.length > 0}
        aria-controls="search-results"
        aria-activedescendant={current === undefined ? undefined : optionId(current)}
        aria-label="Search for workloads, tasks, agents, volumes, networks, images and pages"
        placeholder="Search services, containers, pods, agents…"
        value={text}
        onChange={(event) => {
          setText(event.target.value);
          setSelectedIndex(0);
          setSubmitted(false);
        }}
        onKeyDown={(event) => {
          if (event.key === "ArrowDown") move(1);
          else if (event.key === "ArrowUp") move(-1);
          else if (event.key === "Enter" && selectedIndex === 0) setSubmitted(true);
          else if (event.key === "Enter") openResult(current);
          else return;
          event.preventDefault();
        }}
      />
      <div role="listbox" id="search-results" aria-label="Search results">
        {results.map((result) => (
          <button
            type="button"
            key={result.key}
            id={optionId(result)}
            role="option"
            // The input handles the keyboard.
            tabIndex={-1}
            aria-selected={result === current}
            onClick={() => openResult(result)}
          >
            <Icon name={result.icon} />
            <span className="result-name">{result.title}</span>
            {result.state !== null && <StateLabel name={result.state} />}
            <span className="result-kind">{result.kind}</span>
          </button>
        ))}
      </div>
      {results.length === 0 && <p className="empty">No results for “{text}”.</p>}
      <p className="shortcuts">
        <kbd>↑</kbd> <kbd>↓</kbd> select <kbd>↵</kbd> open <kbd>{MODIFIER_KEY} K</kbd> or <kbd>/</kbd> search{" "}
        <kbd>g</kbd> <kbd>t</kbd> go to tasks
      </p>
    </div>
  );
}

function optionId({ key }: SearchResult): string {
  return `result-${key.replace(/[^\w-]/g, "_")}`;
}
