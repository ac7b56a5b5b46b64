// Scrolling and search in a file view. At the bottom the view follows new lines; elsewhere it keeps the scroll position.
import { useCallback, useLayoutEffect, useRef, useState } from "react";
import type { FileFollower, FileSnapshot } from "./file-follower.ts";
import type { LinePosition } from "./line-search.ts";

export interface SearchMatch extends LinePosition {
  readonly term: string;
}

/** Within this distance of the top or bottom, the view loads more lines or starts following. */
const EDGE_PX = 40;

export function useFileScroll(file: FileFollower, { window: lines, isEnd }: FileSnapshot) {
  const container = useRef<HTMLElement>(null);
  const [isAtEnd, setAtEnd] = useState(true);
  const [match, setMatch] = useState<SearchMatch | null>(null);
  const [searchStatus, setSearchStatus] = useState("");
  /** The topmost visible line and its offset in the container. */
  const anchor = useRef<{ readonly lineId: string; readonly top: number } | null>(null);
  const latestSearch = useRef(0);
  /** A search moves the window before the view scrolls to its match. Paging in between would evict the match. */
  const isSearching = useRef(false);

  const setFollowing = (isFollowing: boolean): void => {
    file.isFollowing = isFollowing;
    setAtEnd(isFollowing);
  };
  const onScroll = (): void => {
    const { current } = container;
    if (current === null || isSearching.current) return;
    anchor.current = findTopmostLine(current);
    const isAtBottom = current.scrollHeight - current.scrollTop - current.clientHeight < EDGE_PX;
    setFollowing(isAtBottom && isEnd);
    if (isAtBottom && !isEnd) void file.loadNext();
    else if (current.scrollTop < EDGE_PX) void file.loadPrevious();
  };
  const jumpToEnd = (): void => {
    setFollowing(true);
    void file.loadEnd();
  };
  const clearSearch = useCallback((): void => {
    latestSearch.current++;
    isSearching.current = false;
    setMatch(null);
    setSearchStatus("");
  }, []);
  const search = async (term: string): Promise<void> => {
    if (term === "") return;
    const searchId = ++latestSearch.current;
    const isActive = () => searchId === latestSearch.current;
    // Stops following, so that the match stays in view.
    setFollowing(false);
    setSearchStatus("Searching…");
    isSearching.current = true;
    const position = await file.find(term, match, isActive);
    if (!isActive()) return;
    if (position !== null) setMatch({ ...position, term });
    else isSearching.current = false;
    setSearchStatus(position !== null ? "" : match === null ? "No matches" : "No earlier matches");
  };

  useLayoutEffect(() => {
    const { current } = container;
    // Loading or evicting lines shifts the others, so the scroll position is restored from the anchor.
    if (current === null || lines === null) return;
    if (isAtEnd) current.scrollTop = current.scrollHeight;
    else if (anchor.current !== null) {
      const { lineId, top } = anchor.current;
      const line = findLine(current, lineId);
      if (line !== null) current.scrollTop += line.offsetTop - top;
    }
    anchor.current = findTopmostLine(current);
  }, [lines, isAtEnd]);
  useLayoutEffect(() => {
    if (match === null || container.current === null) return;
    findLine(container.current, `${match.offset}:${match.line}`)?.scrollIntoView({ block: "center" });
    anchor.current = findTopmostLine(container.current);
    isSearching.current = false;
  }, [match]);
  return { container, match, searchStatus, isAtEnd, onScroll, jumpToEnd, clearSearch, search };
}

function findLine(container: HTMLElement, lineId: string): HTMLElement | null {
  return container.querySelector<HTMLElement>(`[data-line="${lineId}"]`);
}

function findTopmostLine(container: HTMLElement): { readonly lineId: string; readonly top: number } | null {
  const { left, top } = container.getBoundingClientRect();
  const inset = EDGE_PX / 2;
  const line = document.elementFromPoint(left + inset, top + inset)?.closest<HTMLElement>("[data-line]");
  return line === null || line === undefined
    ? null
    : { lineId: line.dataset.line ?? "", top: line.offsetTop };
}
