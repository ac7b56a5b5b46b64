// Catches a page's rendering errors, so that the navigation and the time slider keep working.
import { Component, type ReactNode } from "react";
import { errorMessage } from "../api/proxy.ts";

interface ErrorBoundaryState {
  readonly message: string | null;
}

export class ErrorBoundary extends Component<{ readonly children: ReactNode }, ErrorBoundaryState> {
  override state: ErrorBoundaryState = { message: null };

  static getDerivedStateFromError(error: unknown): ErrorBoundaryState {
    return { message: errorMessage(error) };
  }

  override render(): ReactNode {
    const { message } = this.state;
    if (message === null) return this.props.children;
    return (
      <p className="error" role="alert">
        Failed to render this page ({message}).{" "}
        <button type="button" onClick={() => this.setState({ message: null })}>
          Retry
        </button>{" "}
        {/* The browser remembers a module that failed to load, and an upgraded master no longer has the old ones. */}
        <button type="button" onClick={() => location.reload()}>
          Reload
        </button>
      </p>
    );
  }
}
