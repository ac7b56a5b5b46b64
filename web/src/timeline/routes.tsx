// The pages about the past, which load on demand.
import { Route, Switch } from "wouter";
import { ComparePage } from "./compare-page.tsx";
import { EventsPage } from "./events-page.tsx";
import { TimelinePage } from "./timeline-page.tsx";

export function HistoryRoutes() {
  return (
    <Switch>
      <Route path="/ui/timeline" component={TimelinePage} />
      <Route path="/ui/compare" component={ComparePage} />
      <Route path="/ui/events" component={EventsPage} />
    </Switch>
  );
}
