# Deploys a service and runs a job with the client from openapi-python-client.
import os, ssl, sys, time

from tepui_client import AuthenticatedClient
from tepui_client.api.jobs_metronome_api import services_get_v1_jobs_id, services_post_v1_jobs, services_post_v1_jobs_id_runs
from tepui_client.api.services import services_get_v2_apps_id, services_post_v2_apps
from tepui_client.models import App, JobRequest, JobRequestRun, JobRunRequest, ServicesGetV1JobsIdEmbedItem

trust = ssl.create_default_context(cafile=os.environ["TEPUI_CA"])
client = AuthenticatedClient(sys.argv[1], token=os.environ["TEPUI_TOKEN"], verify_ssl=trust, raise_on_unexpected_status=True)

services_post_v2_apps.sync(client=client, body=App(id="/lab/first", cmd="sleep 600", cpus=0.1, mem=32))
while (app := services_get_v2_apps_id.sync("/lab/first", client=client).app).tasks_running != 1:
    time.sleep(0.5)

services_post_v1_jobs.sync(client=client, body=JobRequest(id="lab.first", run=JobRequestRun(cmd="true", cpus=0.1, mem=32, disk=0)))
run = services_post_v1_jobs_id_runs.sync("lab.first", client=client, body=JobRunRequest())
embed = list(ServicesGetV1JobsIdEmbedItem)
while not (runs := services_get_v1_jobs_id.sync("lab.first", client=client, embed=embed).history.successful_finished_runs):
    time.sleep(0.5)
print(app.tasks[0].state, runs[0].id == run.id)
