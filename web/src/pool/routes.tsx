// Maps URLs to the pages of this directory, which load on demand.
import { Route, Switch } from "wouter";
import { NotFound } from "../components/status.tsx";
import { ContainersPage, ProjectPage, ProjectsPage } from "./docker.tsx";
import { ImagesPage, NetworksPage, VolumesPage } from "./infrastructure.tsx";
import { ClusterPage, ClustersPage, PodsPage } from "./kubernetes.tsx";
import { PreemptionsPage } from "./preemptions.tsx";
import { SparkPage } from "./spark.tsx";
import "./pool.css";

export function PoolRoutes() {
  return (
    <Switch>
      <Route path="/ui/docker" component={ProjectsPage} />
      <Route path="/ui/docker/:id">{({ id }) => <ProjectPage id={decodeURIComponent(id)} />}</Route>
      <Route path="/ui/containers" component={ContainersPage} />
      <Route path="/ui/kubernetes" component={ClustersPage} />
      <Route path="/ui/kubernetes/:name">
        {({ name }) => <ClusterPage name={decodeURIComponent(name)} />}
      </Route>
      <Route path="/ui/pods" component={PodsPage} />
      <Route path="/ui/spark" component={SparkPage} />
      <Route path="/ui/volumes" component={VolumesPage} />
      <Route path="/ui/networks" component={NetworksPage} />
      <Route path="/ui/images" component={ImagesPage} />
      <Route path="/ui/preemptions" component={PreemptionsPage} />
      <Route>
        <NotFound />
      </Route>
    </Switch>
  );
}
