// A new shell in the task's container, or the task's own TTY.
import { useEffect, useRef, useState } from "react";
import type { TaskLocation } from "./task-location.ts";

interface ShellProps {
  readonly taskLocation: TaskLocation;
  /** True attaches to the task's TTY; false launches a new shell. */
  readonly isAttach: boolean;
}

export function Shell({ taskLocation, isAttach }: ShellProps) {
  const [exitMessage, setExitMessage] = useState<string | null>(null);
  const [sessionCount, setSessionCount] = useState(0);
  return (
    <section className="shell">
      {isAttach && (
        <p className="muted">
          Input is sent to the task's terminal. The task keeps running when you leave this page.
        </p>
      )}
      <TerminalPane
        key={sessionCount}
        taskLocation={taskLocation}
        isAttach={isAttach}
        onExit={setExitMessage}
      />
      {exitMessage !== null && (
        <p role="status">
          {exitMessage}{" "}
          <button
            type="button"
            onClick={() => {
              setExitMessage(null);
              setSessionCount(sessionCount + 1);
            }}
          >
            Reconnect
          </button>
        </p>
      )}
    </section>
  );
}

interface TerminalPaneProps extends ShellProps {
  /** Receives a message that says how the session ended. */
  readonly onExit: (message: string) => void;
}

/** Opens a new session each time it is mounted. */
function TerminalPane({ taskLocation, isAttach, onExit }: TerminalPaneProps) {
  const container = useRef<HTMLDivElement>(null);
  useEffect(() => {
    let close: (() => void) | null = null;
    let isUnmounted = false;
    import("./terminal.ts").then(
      ({ openTerminal }) => {
        if (!isUnmounted && container.current !== null)
          close = openTerminal(container.current, { taskLocation, isAttach }, onExit);
      },
      () => onExit("Failed to load the terminal. The master may have been upgraded; reload the page."),
    );
    return () => {
      isUnmounted = true;
      close?.();
    };
  }, [taskLocation, isAttach, onExit]);
  return <div ref={container} className="terminal-pane" />;
}
