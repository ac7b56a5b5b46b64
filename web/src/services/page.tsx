// The service details page. Each section has its own file.

import { ServiceActions } from "../actions/service-actions.tsx";
import { useView } from "../api/history.ts";
import { PartOf } from "../applications/links.tsx";
import { ErrorMessage, Loading, StateLabel } from "../components/status.tsx";
import { FailedRelease } from "../logs/failed-release.tsx";
import { WorkloadTabs } from "../logs/workload-tabs.tsx";
import { useUiLocation } from "../navigation.ts";
import { DiagnosisNotices } from "../pages/diagnosis.tsx";
import { MissingWorkload } from "../pages/missing-workload.tsx";
import { UsageChart } from "../usage/chart.tsx";
import { ServiceAddresses } from "./addresses.tsx";
import { Autoscaling } from "./autoscaling.tsx";
import { Definition } from "./definition.tsx";
import { DefinitionDetails } from "./definition-details.tsx";
import { DeploymentFailure, DeploymentProgress } from "./deployment.tsx";
import { InstanceTable } from "./instances.tsx";
import { VersionTable } from "./versions.tsx";

export function ServicePage({ id }: { readonly id: string }) {
  const { at } = useUiLocation();
  const { data, error, isMissing } = useView(`services/${encodeURIComponent(id)}`);
  if (isMissing) return <MissingWorkload id={id} error={error} />;
  if (data === null) return <Loading error={error} />;
  const { deployments } = data;
  return (
    <section>
      <header className="page-header">
        <h1>{id.slice(1)}</h1>
        <StateLabel name={data.status} />
        <PartOf id={id} />
        {at === "" && <ServiceActions service={data} />}
      </header>
      <ErrorMessage error={error} />
      <WorkloadTabs id={id}>
        {deployments.map((item) => (
          <DeploymentProgress key={item.id} service={data} deployment={item} />
        ))}
        <DeploymentFailure service={data} />
        <FailedRelease id={id} />
        {/* A new version outdates the comparison with the last instance that worked. */}
        <DiagnosisNotices key={data.version} name={id} />
        <div className="cards">
          <Definition service={data} />
          <DefinitionDetails id={id} />
          <ServiceAddresses service={data} />
          <Autoscaling id={id} />
        </div>
        <InstanceTable service={data} />
        <UsageChart scope={{ service: id }} />
        <VersionTable service={data} isLive={at === ""} />
      </WorkloadTabs>
    </section>
  );
}
