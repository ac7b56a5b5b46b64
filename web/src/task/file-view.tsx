// Displays a text file and follows its end. Scrolling up or searching loads earlier lines.
import { memo, type ReactNode, useMemo, useSyncExternalStore } from "react";
import { parseAnsi } from "./ansi.ts";
import { DownloadLink } from "./download-link.tsx";
import { FileFollower, type FileSnapshot } from "./file-follower.ts";
import { allBlocks, type Block } from "./file-window.ts";
import { type SearchMatch, useFileScroll } from "./use-file-scroll.ts";

export interface FileViewProps {
  readonly agentId: string;
  readonly path: string;
  readonly name: string;
  /** Whether the file may still grow. */
  readonly isLive: boolean;
  /** Hides the bytes from this offset on. */
  readonly sizeMax?: number | undefined;
  /** Toolbar items before the search field. */
  readonly children?: ReactNode;
}

export function FileView({ agentId, path, name, isLive, sizeMax, children }: FileViewProps) {
  const file = useMemo(
    () => new FileFollower(agentId, path, isLive, sizeMax),
    [agentId, path, isLive, sizeMax],
  );
  const snapshot = useSyncExternalStore(file.subscribe, file.getSnapshot);
  const { container, match, searchStatus, isAtEnd, ...scroll } = useFileScroll(file, snapshot);

  return (
    <div className="file-view">
      <form
        className="file-tools"
        onSubmit={(event) => {
          event.preventDefault();
          const term = new FormData(event.currentTarget).get("term");
          void scroll.search(String(term).toLowerCase());
        }}
      >
        {children}
        <input
          type="search"
          name="term"
          aria-label={`Search ${name}`}
          placeholder="Search (Enter for previous match)"
          onChange={scroll.clearSearch}
        />
        <span role="status">{searchStatus}</span>
        <DownloadLink agentId={agentId} path={path}>
          Download
        </DownloadLink>
      </form>
      {snapshot.error !== null && (
        <p className="error" role="status">
          {snapshot.error}
        </p>
      )}
      <section
        className="log-lines"
        aria-label={name}
        ref={container}
        onScroll={scroll.onScroll}
        // biome-ignore lint/a11y/noNoninteractiveTabindex: a scrollable region must be reachable by keyboard
        tabIndex={0}
      >
        <Lines snapshot={snapshot} match={match} />
      </section>
      {!isAtEnd && (
        <button type="button" className="jump-to-end" onClick={scroll.jumpToEnd}>
          Jump to end
        </button>
      )}
    </div>
  );
}

function Lines({ snapshot, match }: { readonly snapshot: FileSnapshot; readonly match: SearchMatch | null }) {
  const { window: lines, error } = snapshot;
  if (lines === null) return <p className="empty">{error === null ? "Loading…" : ""}</p>;
  const blocks = allBlocks(lines);
  if (blocks.length === 0) return <p className="empty">This file is empty.</p>;
  return blocks.map((block) => (
    <BlockLines key={block.offset} block={block} match={match?.offset === block.offset ? match : null} />
  ));
}

const BlockLines = memo(function BlockLines({
  block,
  match,
}: {
  readonly block: Block;
  readonly match: SearchMatch | null;
}) {
  return block.lines.map((text, index) => {
    const lineId = `${block.offset}:${index}`;
    return <Line key={lineId} text={text} lineId={lineId} term={match?.line === index ? match.term : null} />;
  });
});

interface LineProps {
  readonly text: string;
  readonly lineId: string;
  /** The search term on the matching line; null on all other lines. */
  readonly term: string | null;
}

function Line({ text, lineId, term }: LineProps) {
  return (
    <div className={term === null ? "line" : "line match"} data-line={lineId}>
      <LineText text={text} term={term} />
    </div>
  );
}

/** Renders a line with its ANSI styles, and highlights the term. */
export function LineText({ text, term }: Omit<LineProps, "lineId">) {
  let index = 0;
  return (
    <>
      {parseAnsi(text).map((segment) => {
        const key = index;
        index += segment.text.length;
        return (
          <span key={key} className={segment.className || undefined}>
            {term === null ? segment.text : <Highlighted text={segment.text} term={term} />}
          </span>
        );
      })}
      {"\n"}
    </>
  );
}

function Highlighted({ text, term }: { readonly text: string; readonly term: string }) {
  const lower = text.toLowerCase();
  // Lowercasing changes the length of some characters, which would shift the offsets.
  if (lower.length !== text.length) return text;
  const parts: ReactNode[] = [];
  let from = 0;
  for (let index = lower.indexOf(term); index >= 0; index = lower.indexOf(term, from)) {
    const end = index + term.length;
    parts.push(text.slice(from, index), <mark key={index}>{text.slice(index, end)}</mark>);
    from = end;
  }
  return [...parts, text.slice(from)];
}
