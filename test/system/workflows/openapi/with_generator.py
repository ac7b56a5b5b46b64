# Deploys a service and runs a job with the client from openapi-generator.
import os, sys, time

from openapi_client import ApiClient, App, Configuration, JobRequest, JobRequestRun, JobRunRequest, JobsMetronomeAPIApi, ServicesApi

client = ApiClient(Configuration(sys.argv[1], access_token=os.environ["TEPUI_TOKEN"], ssl_ca_cert=os.environ["TEPUI_CA"]))
services, jobs = ServicesApi(client), JobsMetronomeAPIApi(client)

definition = {
    "id": "/lab/second",
    "cpus": 0.1,
    "env": {"MODE": "test"},
    "container": {"type": "DOCKER", "docker": {"image": "nginx"}, "portMappings": [{"containerPort": 80}]},
    "healthChecks": [{"protocol": "COMMAND", "delaySeconds": 0, "command": {"value": "test $MODE = test"}}],
}
services.services_post_v2_apps(App.from_dict(definition))
while (app := services.services_get_v2_apps_id("/lab/second").app).tasks_healthy != 1:
    time.sleep(0.5)

jobs.services_post_v1_jobs(JobRequest(id="lab.second", run=JobRequestRun(cmd="true", cpus=0.1, mem=32, disk=0)))
run = jobs.services_post_v1_jobs_id_runs("lab.second", JobRunRequest())
while not (runs := jobs.services_get_v1_jobs_id("lab.second", embed=["history", "activeRuns"]).history.successful_finished_runs):
    time.sleep(0.5)
print(app.tasks[0].state, runs[0].id == run.id)
