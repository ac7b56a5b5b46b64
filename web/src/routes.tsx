// Maps URLs to pages.

import { lazy, Suspense } from "react";
import { Route, Switch } from "wouter";
import { jobIdIn } from "../../src/kernel/built-in/task-ids.ts";
import { SecretsPage } from "./access/secrets-page.tsx";
import { TokensPage } from "./access/tokens-page.tsx";
import { ApplicationPage, ApplicationsPage } from "./applications/pages.tsx";
import { Loading, NotFound, NotRecorded } from "./components/status.tsx";
import { MastersPage } from "./health/masters-page.tsx";
import { AgentPage } from "./pages/agent.tsx";
import { AgentsPage } from "./pages/agents.tsx";
import { ExplainPage } from "./pages/explain.tsx";
import { FrameworkPage } from "./pages/framework.tsx";
import { JobPage, JobsPage } from "./pages/jobs.tsx";
import { FrameworksPage, OffersPage, TasksPage } from "./pages/lists.tsx";
import { MaintenancePage } from "./pages/maintenance.tsx";
import { NamespacesPage } from "./pages/namespaces.tsx";
import { OverviewPage } from "./pages/overview.tsx";
import { RolesPage } from "./pages/roles.tsx";
import { isRecording } from "./recording.ts";
import { ServicesPage } from "./services/list.tsx";
import { ServicePage } from "./services/page.tsx";
import { TaskPage } from "./task/page.tsx";
import { useTimeZone } from "./time-zone.ts";

const EditorPage = lazy(async () => ({ default: (await import("./editor/page.tsx")).EditorPage }));
const UsagePage = lazy(async () => ({ default: (await import("./usage/page.tsx")).UsagePage }));
const HistoryRoutes = lazy(async () => ({ default: (await import("./timeline/routes.tsx")).HistoryRoutes }));
const PoolRoutes = lazy(async () => ({ default: (await import("./pool/routes.tsx")).PoolRoutes }));
const POOL_PATH =
  /^\/ui\/(?:docker|containers|kubernetes|pods|spark|volumes|networks|images|preemptions)(?:\/|$)/;
const LIVE_ONLY_PATH =
  /^\/ui\/(?:secrets|tokens|applications(?:\/[^/]+)?|new\/\w+|(?:services|jobs)\/[^/]+\/edit)\/?$/;

const decode = decodeURIComponent;

export function Routes() {
  // The functions that format times are no hooks, so a new time zone must render the whole page again.
  useTimeZone();
  return (
    <Switch>
      {isRecording() && <Route path={LIVE_ONLY_PATH} component={NotRecorded} />}
      <Route path="/ui" component={OverviewPage} />
      <Route path="/ui/services" component={ServicesPage} />
      <Route path="/ui/services/:id">{({ id }) => <ServicePage id={decode(id)} />}</Route>
      <Route path="/ui/applications" component={ApplicationsPage} />
      <Route path="/ui/applications/:id">{({ id }) => <ApplicationPage id={decode(id)} />}</Route>
      <Route path="/ui/jobs" component={JobsPage} />
      <Route path="/ui/jobs/:id">{({ id }) => <JobPage id={jobIdIn(decode(id))} />}</Route>
      {(["services", "jobs"] as const).flatMap((kind) =>
        [`/ui/new/${kind}`, `/ui/${kind}/:id/edit`].map((path) => (
          <Route<{ id?: string }> key={path} path={path}>
            {({ id }) => (
              <Suspense>
                <EditorPage kind={kind} id={id === undefined ? null : decode(id)} />
              </Suspense>
            )}
          </Route>
        )),
      )}
      <Route path="/ui/tasks" component={TasksPage} />
      <Route path="/ui/tasks/:frameworkId/:id">
        {({ frameworkId, id }) => <TaskPage frameworkId={decode(frameworkId)} id={decode(id)} />}
      </Route>
      <Route path="/ui/frameworks" component={FrameworksPage} />
      <Route path="/ui/frameworks/:id">{({ id }) => <FrameworkPage id={decode(id)} />}</Route>
      <Route path="/ui/masters" component={MastersPage} />
      <Route path="/ui/agents" component={AgentsPage} />
      <Route path="/ui/agents/:id">{({ id }) => <AgentPage id={decode(id)} />}</Route>
      <Route path={POOL_PATH}>
        <Suspense fallback={<Loading error={null} />}>
          <PoolRoutes />
        </Suspense>
      </Route>
      <Route path="/ui/maintenance" component={MaintenancePage} />
      <Route path="/ui/namespaces" component={NamespacesPage} />
      <Route path="/ui/secrets" component={SecretsPage} />
      <Route path="/ui/tokens" component={TokensPage} />
      <Route path="/ui/usage">
        <Suspense fallback={<Loading error={null} />}>
          <UsagePage />
        </Suspense>
      </Route>
      <Route path="/ui/roles" component={RolesPage} />
      <Route path="/ui/offers" component={OffersPage} />
      <Route path={/^\/ui\/(?:timeline|compare|events)\/?$/}>
        <Suspense fallback={<Loading error={null} />}>
          <HistoryRoutes />
        </Suspense>
      </Route>
      <Route path="/ui/why/:subject?">
        {({ subject = "" }) => <ExplainPage subject={decode(subject)} />}
      </Route>
      <Route>
        <NotFound />
      </Route>
    </Switch>
  );
}
