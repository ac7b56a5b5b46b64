// The examples in `--help` and in the CLI reference, keyed by command path.
import type { Command } from "commander";

export type Example = readonly [comment: string, commandLine: string];

export const EXAMPLES: Readonly<Record<string, readonly Example[]>> = {
  up: [
    ["Start a local cluster and run the example job", "tepui up"],
    [
      "Start three masters and four agents without the example job",
      "tepui up --masters 3 --agents 4 --example none",
    ],
  ],
  setup: [
    [
      "Generate the files for three masters and one agent",
      "tepui setup production --masters 10.0.0.1,10.0.0.2,10.0.0.3 --agents 10.0.0.11",
    ],
  ],
  "rotate ca": [["Add new CAs that all machines trust", "tepui rotate ca production trust"]],
  "rotate store-key": [["Add a new store key", "tepui rotate store-key production add"]],
  "store reencrypt": [["Re-encrypt the secrets after a new store key was added", "tepui store reencrypt"]],
  "upgrade check": [["Show the versions and the remaining steps", "tepui upgrade check"]],
  "upgrade finalize": [["Finalize once every process runs the new release", "tepui upgrade finalize"]],
  join: [["Join with the invitation in a file", "tepui join - < invitation"]],
  leave: [["Drain this machine after a spot notice", "tepui leave --within 2m"]],
  simulate: [["Simulate 20 agents at ten times real speed", "tepui simulate --agents 20 --speed 10"]],
  master: [
    ["Run a single master", "tepui master --data-dir /var/lib/tepui/master"],
    ["Read the settings from a file", "tepui master --config master.json"],
  ],
  agent: [
    [
      "Run an agent that registers with a master",
      "tepui agent --master 10.0.0.1:5050 --work-dir /var/lib/tepui/agent",
    ],
    ["Read the settings from a file", "tepui agent --config agent.json"],
  ],
  ingress: [
    ["Serve the services with --host over HTTPS", 'tepui ingress --http --acme "$EMAIL"'],
    ["Deploy the ingress on every agent", "tepui ingress --everywhere"],
    [
      "Publish a service on port 9080 of every ingress",
      "tepui service run --name web --image nginx:1.30 -p 9080:80 --ingress --instances 3",
    ],
  ],
  services: [["Serve Marathon's API on port 8080", "tepui services --master 10.0.0.1:5050 --port 8080"]],
  "service run": [
    [
      "Run three instances of an image",
      "tepui service run --name web --image nginx:1.30 -p 80 --instances 3",
    ],
    [
      "Run a command that listens on its allocated port",
      "tepui service run --name api -p 8000 -- 'python3 -m http.server --bind 127.0.0.1 $PORT0'",
    ],
  ],
  "service update": [
    ["Try a new image on one extra instance", "tepui service update web --image nginx:1.31 --canary 1"],
    ["Let preemption take up to half of the instances", "tepui service update web --min-healthy 50%"],
    [
      "Roll out a new image and environment variable",
      "tepui service update shop/db --image postgres:19 -e TZ=UTC",
    ],
  ],
  apply: [
    ["Deploy the services and jobs defined in two files", "tepui apply -f shop.yaml -f nightly.yaml"],
    ["Preview the changes", "tepui apply --dry-run shop.yaml"],
    ["Release a new image", "tepui apply shop.yaml --set tag=1.8.0"],
    [
      "Deploy a copy that expires",
      "tepui apply shop.yaml --name pr-7 --set host=pr-7.example.com --expire-after 3d",
    ],
  ],
  "app ls": [["List all applications", "tepui app ls"]],
  "app show": [["Show the releases of an application", "tepui app show shop"]],
  "app rollback": [
    ["Return to the last good release", "tepui app rollback shop"],
    ["Show what a return to release 12 would change", "tepui app rollback shop --to 12 --dry-run"],
  ],
  "app rm": [["Remove a copy with its data", "tepui app rm pr-7 --volumes"]],
  "app run": [["Open a console", "tepui app run shop/web -- ./manage.py shell"]],
  "service apply": [
    ["Deploy the services defined in a file", "tepui service apply shop.yaml"],
    ["Preview the changes", "tepui service apply --dry-run web.json"],
  ],
  "service ls": [["List all services", "tepui service ls"]],
  "service show": [["Show the instances and versions of a service", "tepui service show web"]],
  "service scale": [["Scale a service to five instances", "tepui service scale web 5"]],
  "service restart": [["Replace all instances in a rolling restart", "tepui service restart web"]],
  "service replace": [["Start a member again after losing its disk", "tepui service replace db --member 2"]],
  "service renew": [["Replace certificates whose keys have leaked", "tepui service renew web --revoke"]],
  "service promote": [["Continue an update after checking its canaries", "tepui service promote web"]],
  "service rollback": [["Roll back to the last healthy version", "tepui service rollback web"]],
  "service rm": [
    ["Delete a service", "tepui service rm web"],
    ["Also delete its persistent volumes", "tepui service rm data/db --volumes"],
  ],
  "service volumes": [
    ["List all persistent volumes", "tepui service volumes"],
    ["Delete the retained volumes of a deleted service", "tepui service volumes data/db --rm"],
  ],
  "service logs": [["Follow the output of all instances", "tepui service logs -f web"]],
  "job submit": [
    ["Queue a command and print its id", "tepui job submit train --cpus 2 --time-limit 2h -- ./train.sh"],
    ["Run another one when it has succeeded", "tepui job submit --after train -- ./report.sh"],
  ],
  "job wait": [["Wait for two runs", "tepui job wait 20261224180000Ab3dE 20261224180002x9YzQ"]],
  "job hold": [["Keep a waiting run from starting", "tepui job hold 20261224180000Ab3dE"]],
  "job release": [["Let a held run start", "tepui job release 20261224180000Ab3dE"]],
  "job update": [["Give a run more time", "tepui job update 20261224180000Ab3dE --time-limit 12h"]],
  "job run": [
    ["Run a job and wait for it to finish", "tepui job run --name hello -- 'echo hello $TEPUI_INDEX'"],
    [
      "Run 100 tasks, ten at a time, with retries",
      "tepui job run --name hello -n 100 --parallel 10 --retries 2 -- ./work.sh",
    ],
    [
      "Train with four tasks that start together",
      "tepui job run train --gang -n 4 --gpus 1 --mem 8G --image trainer -- torchrun train.py",
    ],
    [
      "Schedule a job for 03:00 every day",
      "tepui job run --name nightly --cron '0 3 * * *' --timezone Europe/Berlin -- ./backup.sh",
    ],
    ["Start an existing job now", "tepui job run --name nightly"],
  ],
  "job start": [
    ["Run a job once with another argument and variable", "tepui job start nightly -e LEVEL=debug -- --full"],
  ],
  "job retry": [
    [
      "Repeat the failed tasks of the latest run with more memory",
      "tepui job retry nightly --failed --mem 1G",
    ],
  ],
  "job apply": [
    ["Create or update the jobs defined in a file", "tepui job apply nightly.yaml"],
    ["Preview the changes", "tepui job apply --dry-run jobs/*.json"],
  ],
  "job ls": [["List all jobs", "tepui job ls"]],
  "job show": [["Show a job's definition and latest runs", "tepui job show nightly"]],
  "job runs": [["List the runs of a job", "tepui job runs nightly"]],
  "job logs": [["Follow the output of the latest run", "tepui job logs -f nightly"]],
  "job stop": [["Stop the active runs of a job", "tepui job stop nightly"]],
  "job rm": [["Delete a job and its run history", "tepui job rm nightly"]],
  run: [
    ["Run a command and stream its output", "tepui run -- echo hello"],
    ["Open a shell in a container", "tepui run -it --image busybox:1.38 -- sh"],
  ],
  ps: [
    ["List the running tasks", "tepui ps"],
    ["Include finished tasks, and filter by name and state", "tepui ps -a web failed"],
    ["List the tasks that ran at 03:12, from an exported log", "tepui ps --log incident.tepui --at 03:12"],
  ],
  logs: [
    ["Follow a task's output", "tepui logs -f web"],
    ["Save the last 20 lines of standard error", "tepui logs --tail 20 --stderr web > errors"],
  ],
  top: [
    ["Monitor all tasks", "tepui top"],
    ['Print one sample for the tasks that match "web"', "tepui top --once web"],
  ],
  exec: [
    ["Open a shell in a task's container", "tepui exec -it web sh"],
    ["Run a single command", "tepui exec web -- ls -l /etc"],
  ],
  attach: [["Attach to a task", "tepui attach web"]],
  cp: [
    ["Copy a file from a task's sandbox", "tepui cp web:logs/today.txt ."],
    ["Copy a file into a task's container", "tepui cp site.conf web:/etc/site.conf"],
  ],
  stop: [
    ["Stop a task gracefully", "tepui stop web"],
    ["Kill two tasks without a grace period", "tepui stop --now web worker-3"],
  ],
  state: [
    ["Show an overview of the cluster", "tepui state"],
    ["Print the full state as JSON", "tepui state --json --master 10.0.0.1:5050"],
  ],
  "members list": [["List the masters", "tepui members list"]],
  "members show": [["Show a master", "tepui members show m2"]],
  "members add": [
    [
      "Add a master and promote it once it has caught up",
      "tepui members add m4 10.0.0.4:5052 10.0.0.4:5050 --promote",
    ],
  ],
  "members promote": [["Promote a learner to a voter", "tepui members promote m4"]],
  "members remove": [["Remove a master", "tepui members remove m1"]],
  "members transfer": [["Make m2 the leader", "tepui members transfer m2"]],
  "agents list": [["List the agents", "tepui agents list"]],
  "agents show": [["Show an agent", "tepui agents show node3"]],
  "agents gpus": [["List an agent's GPUs", "tepui agents gpus gpu-host-1"]],
  "agents withdraw-gpu": [
    ["Stop offering a faulty GPU", "tepui agents withdraw-gpu gpu-host-1 2 --reason overheats"],
  ],
  "agents return-gpu": [["Offer it again", "tepui agents return-gpu gpu-host-1 2"]],
  "agents invite": [
    ["Create an invitation that is valid for two hours", "tepui agents invite --hours 2"],
    ["Print user data for one more machine", "tepui agents invite --cloud-init"],
  ],
  "agents deactivate": [["Stop offering an agent's resources", "tepui agents deactivate host-7"]],
  "agents reactivate": [["Resume offering an agent's resources", "tepui agents reactivate host-7"]],
  "agents drain": [
    ["Show what would move where", "tepui agents drain host-7 --dry-run"],
    ["Drain an agent and wait until it is empty", "tepui agents drain host-7 --wait"],
    ["Stop the jobs that need more than five minutes", "tepui agents drain host-7 --wait 300"],
  ],
  "maintenance list": [["List the maintenance windows", "tepui maintenance list"]],
  "maintenance show": [["Show a host's window", "tepui maintenance show host-7"]],
  "maintenance schedule": [
    ["Announce two hours of maintenance", "tepui maintenance schedule host-7 --start 22:00 --duration 2h"],
  ],
  "maintenance end": [["End or cancel a host's maintenance", "tepui maintenance end host-7"]],
  "agents mark-gone": [["Mark an agent as permanently gone", "tepui agents mark-gone host-7"]],
  "agents release": [["Let a reinstalled host reuse its agent ID", "tepui agents release host-7"]],
  "agents use-disk": [["Continue with a moved disk", "tepui agents use-disk host-7 4f1c09ab"]],
  "agents reject-disk": [["Make a stale copy a new agent", "tepui agents reject-disk host-7 4f1c09ab"]],
  "frameworks list": [["List the frameworks", "tepui frameworks list"]],
  "frameworks show": [["Show a framework", "tepui frameworks show marathon"]],
  "frameworks teardown": [["Remove a framework and kill its tasks", "tepui frameworks teardown my-service"]],
  "dns ls": [['List the DNS names that contain "marathon"', "tepui dns ls marathon"]],
  "dns lookup": [["Resolve the name of a service", "tepui dns lookup web.marathon"]],
  roles: [["List the roles and their resources", "tepui roles"]],
  usage: [
    ["Show each user's hours in the last week", "tepui usage --since 7d --by user"],
    ["Export a month for a spreadsheet", "tepui usage --since 2026-11 --until 2026-12 --by job --csv"],
  ],
  "quota list": [["List the quotas and their usage", "tepui quota list"]],
  "quota show": [["Show a role's quota", "tepui quota show eng"]],
  "quota set": [
    ["Guarantee resources to a role", 'tepui quota set web --guarantee "cpus:10;mem:4096"'],
    ["Limit a role's CPUs but not its memory", "tepui quota set batch --limit cpus:20"],
    ["Set both for a nested role", "tepui quota set web/shop --guarantee cpus:2 --limit cpus:4"],
  ],
  "quota remove": [["Remove a role's quota", "tepui quota remove batch"]],
  "pool create": [
    ["Create a pool for spot machines", "tepui pool create spot --max 20 --ephemeral"],
    ["Let the leader size a pool", 'tepui pool create batch --machine "cpus:8;mem:31G" --max 50 --ephemeral'],
  ],
  "pool update": [["Keep a pool for the work that asks for it", "tepui pool update batch --reserved"]],
  "pool list": [["List the pools", "tepui pool list"]],
  "pool show": [["Show a pool's machines", "tepui pool show batch"]],
  "pool invite": [["Print the user data of the pool's machines", "tepui pool invite spot --cloud-init"]],
  "pool token": [["Create a token for tepui pool run", "tepui pool token batch"]],
  "pool run": [["Rent the machines from OpenStack", "tepui pool run batch --program ./openstack"]],
  "pool delete": [["Delete an empty pool", "tepui pool delete batch"]],
  "pool delete-machine": [
    ["Delete a machine that has lost its agent", "tepui pool delete-machine batch batch-7"],
  ],
  "weights list": [["List the role weights", "tepui weights list"]],
  "weights show": [["Show a role's weight", "tepui weights show eng"]],
  "weights set": [
    ["Give web four times the share of batch", "tepui weights set web=2 batch=0.5"],
    ["Restore the default weight", "tepui weights set web=1"],
  ],
  "log-forwarding": [
    ["Forward over OTLP", "tepui log-forwarding https://collector.example.com:4318"],
    ["Forward to a syslog server", "tepui log-forwarding syslog+tls://logs.example.com"],
    ["Show the setting and its problems", "tepui log-forwarding"],
  ],
  "docker context": [
    ["Point the docker CLI at your namespace", "tepui docker context --namespace shop"],
    ["Print the variables for Docker's SDKs and Testcontainers", "tepui docker context --env"],
  ],
  "docker proxy": [["Start the proxy after a reboot, and list what it uploads", "tepui docker proxy"]],
  "docker mounts": [
    ["List the copies of bind mounts, with their kinds", "tepui docker mounts"],
    ["Let your edits of ./src always arrive", "tepui docker mounts ./src --kind source"],
  ],
  "docker upload": [["Replace the cluster's copy of ./data with yours", "tepui docker upload ./data"]],
  "docker download": [
    ["Copy what containers wrote to ./data into a new directory", "tepui docker download ./data ./backup"],
    ["Replace your ./data with the cluster's copy", "tepui docker download --overwrite ./data"],
  ],
  "kubernetes create": [
    ["Create a cluster from the programs on the agents' PATH", "tepui kubernetes create dev"],
    [
      "Create one with three API servers in a namespace",
      "tepui kubernetes create prod --replicas 3 --namespace platform",
    ],
  ],
  "kubernetes ls": [["List the Kubernetes clusters", "tepui kubernetes ls"]],
  "kubernetes show": [["Show a cluster's control plane and nodes", "tepui kubernetes show dev"]],
  "kubernetes kubeconfig": [["Add a cluster to your kubeconfig", "tepui kubernetes kubeconfig dev --merge"]],
  "kubernetes upgrade": [
    [
      "Switch to the programs in another directory",
      "tepui kubernetes upgrade dev --bin-dir /opt/kubernetes/1.34.4",
    ],
  ],
  "kubernetes delete": [["Delete a cluster and its volumes", "tepui kubernetes delete dev --volumes"]],
  "secret set": [
    ["Enter the value at a prompt", "tepui secret set shop/db-password"],
    ["Read the value from a file", "tepui secret set shop/tls-key --from-file key.pem"],
    ["Change the value, and restart the services that use it", "tepui secret set shop/db-password --restart"],
  ],
  "secret rollout": [
    ["Give the current value to its services and jobs", "tepui secret rollout shop/db-password"],
  ],
  "secret destroy": [["Destroy all older values", "tepui secret destroy shop/db-password"]],
  "secret ls": [["List the names of all secrets", "tepui secret ls"]],
  "secret show": [["Show a secret's version", "tepui secret show shop/db-password"]],
  "secret rm": [["Delete a secret", "tepui secret rm shop/db-password"]],
  "store ls": [
    ["List the stores", "tepui store ls"],
    ["List the keys that start with a prefix", "tepui store ls shop config/"],
  ],
  "store get": [["Print a value", "tepui store get shop config/region"]],
  "store put": [["Set a value", "tepui store put shop config/region eu"]],
  "store rm": [["Delete a key", "tepui store rm shop config/region"]],
  "store watch": [["Stream the changes to a store", "tepui store watch shop"]],
  "spark setup": [["Install Tepui's drivers into a Spark distribution", "tepui spark setup /opt/spark"]],
  login: [
    ["Log in with a password", "tepui login kim"],
    ["Log in with a token from standard input", "tepui login < token-file"],
    ["Log in with single sign-on", "tepui login --sso"],
  ],
  logout: [["Log out and revoke the session token", "tepui logout"]],
  "can-i": [
    ["Check whether you may kill a task", "tepui can-i kill task web"],
    ["Check an ACL permission for a role", "tepui can-i update_weights eng"],
  ],
  "tokens create": [
    ["Create a token that is valid for 90 days", "tepui tokens create ci --role framework --days 90"],
    ["Create a token for a developer of one namespace", "tepui tokens create kim --namespace shop"],
  ],
  "namespace create": [
    [
      "Create a namespace with a quota and an admin",
      'tepui namespace create shop --guarantee "cpus:8" --limit "cpus:16" --admin kim',
    ],
  ],
  "namespace ls": [["List the namespaces with their quota and usage", "tepui namespace ls"]],
  "namespace show": [["Show the members and the workload policy", "tepui namespace show shop"]],
  "namespace update": [
    ["Allow tasks to mount a host directory", "tepui namespace update shop --allow host-mounts=/data"],
  ],
  "namespace bind-user": [
    ["Run kim's tasks as the Unix user kpark", "tepui namespace bind-user lab kim kpark"],
  ],
  "namespace unbind-user": [["Remove kim's binding", "tepui namespace unbind-user lab kim"]],
  "namespace add-member": [
    [
      "Let an OpenID Connect group view the namespace",
      "tepui namespace add-member shop group:support --role viewer",
    ],
  ],
  "namespace remove-member": [["Remove a member", "tepui namespace remove-member shop kim"]],
  "namespace release": [["Undo the confinement of a framework's principal", "tepui namespace release spark"]],
  "namespace rm": [["Delete an empty namespace", "tepui namespace rm shop"]],
  "tokens list": [["List the valid tokens", "tepui tokens list"]],
  "tokens show": [["Show a principal's token", "tepui tokens show ci"]],
  "tokens revoke": [["Revoke a token by its ID", "tepui tokens revoke 3f9a1c07"]],
  "network ls": [["List the networks and see which agents have joined", "tepui network ls"]],
  "network show": [["Show a network", "tepui network show backend"]],
  "network create": [
    ["Create an isolated network for services and jobs", "tepui network create backend"],
    ["Let two namespaces share a network", "tepui network create payments --share shop,bank"],
  ],
  "network rm": [["Delete a named network", "tepui network rm backend"]],
  "network encryption on": [["Encrypt the traffic between agents", "tepui network encryption on"]],
  "network encryption off": [["Stop encrypting it", "tepui network encryption off"]],
  "network encryption rotate": [["Replace all agents' keys", "tepui network encryption rotate"]],
  "network encryption status": [["Show which agents a change waits for", "tepui network encryption status"]],
  "network addresses": [["List the virtual addresses", "tepui network addresses"]],
  "network release": [
    ["Release the address of the removed service /shop/db", "tepui network release db.shop"],
  ],
  "image ls": [["List a namespace's images", "tepui image ls --namespace shop"]],
  "image inspect": [["Show an image's configuration", "tepui image inspect web:1"]],
  "image pull": [
    ["Pull with your own credentials", "tepui image pull ghcr.io/shop/web:1 --docker-config config.json"],
  ],
  "image load": [["Load the output of docker save", "tepui image load web.tar"]],
  "image save": [["Write an image to a file", "tepui image save web:1 -o web.tar"]],
  "image tag": [["Add a tag", "tepui image tag web:1 web:stable"]],
  "image rm": [["Delete an image from all agents", "tepui image rm web:1"]],
  "image prune": [["Delete all unused images", "tepui image prune --all"]],
  orphans: [["List what needs attention after a restore", "tepui orphans"]],
  "layer ls": [["List the writable layers with their sizes", "tepui layer ls"]],
  "layer show": [["Show a layer", "tepui layer show 3f9a"]],
  "layer rm": [["Delete a layer whose framework is gone", "tepui layer rm 3f9c01d2ab47"]],
  "volume ls": [["List the named volumes", "tepui volume ls"]],
  "volume show": [["Show a volume", "tepui volume show shop/pgdata"]],
  "volume create": [
    ["Reserve 20 GB on an agent for /shop", "tepui volume create shop/pgdata --size 20G --agent a2"],
    ["Create a volume on Ceph", "tepui volume create shop/pgdata --driver rbd --size 20G"],
  ],
  "volume ceph": [
    [
      "Use a Ceph pool",
      "tepui volume ceph mon1,mon2,mon3 --pool tepui --ceph-user tepui --key-file tepui.keyring",
    ],
    ["Show the pool", "tepui volume ceph"],
  ],
  "volume resize": [["Make room in a full volume", "tepui volume resize shop/pgdata 40G"]],
  "volume move": [["Move a volume and its tasks to another agent", "tepui volume move shop/pgdata --to a3"]],
  "volume rm": [["Delete a volume and its data", "tepui volume rm shop/pgdata"]],
  "volume backup": [
    ["Back up a volume now", "tepui volume backup shop/pgdata"],
    ["Back it up every hour", "tepui volume backup shop/pgdata --every 1h --keep last=24,daily=7"],
  ],
  "volume backups": [
    ["List the backups of a volume", "tepui volume backups shop/pgdata"],
    ["Delete one of them", "tepui volume backups shop/pgdata --rm 4f1c09ab"],
  ],
  "volume restore": [
    ["Restore a volume whose agent is gone", "tepui volume restore shop/pgdata"],
    [
      "Restore an earlier state into a new volume",
      "tepui volume restore shop/copy --from shop/pgdata --at 14:30",
    ],
  ],
  "volume repository": [
    [
      "Back up to a shared directory",
      "tepui volume repository /mnt/backups --repository-password-file backup-password",
    ],
  ],
  "certificates list": [
    ["List the client certificates that the masters have seen", "tepui certificates list"],
  ],
  "certificates show": [["Show a certificate", "tepui certificates show kim"]],
  "certificates revoke": [["Revoke an agent's certificate", "tepui certificates revoke agent:a3"]],
  "log ls": [["List snapshots and segments", "tepui log ls /var/lib/tepui/master"]],
  "log cat": [["Print the events of the last ten minutes", "tepui log cat /var/lib/tepui/master --from 10m"]],
  "log acknowledge-gap": [
    ["End the warning about deleted history", "tepui log acknowledge-gap /var/lib/tepui/master"],
  ],
  "log verify": [["Check the log for corruption", "tepui log verify /var/lib/tepui/master"]],
  "log export": [["Back up the log", "tepui log export /var/lib/tepui/master backup.tepui"]],
  "log import": [
    [
      "Recreate a master's data directory from a backup",
      "tepui log import backup.tepui /var/lib/tepui/master",
    ],
  ],
  debug: [
    ["Start an interactive session", "tepui debug /var/lib/tepui/master"],
    ["List the tasks as of log entry 812", 'tepui debug /var/lib/tepui/master --at 812 "show tasks"'],
    ["Browse an exported log in the web UI", "tepui debug incident.tepui --ui"],
  ],
  restore: [
    [
      "Restore a backup on a master from tepui setup",
      "tepui restore backup.tepui --keep-tokens --config /etc/tepui-master/master.json",
    ],
    [
      "Restore a backup as a single-master cluster",
      "tepui restore backup.tepui --revoke-tokens --data-dir /var/lib/tepui/master --member m1=10.0.0.1:5052,10.0.0.1:5050",
    ],
  ],
  recover: [
    [
      "Turn the surviving master into a single-master cluster",
      "tepui recover --keep-tokens --data-dir /var/lib/tepui/master --member m1=10.0.0.1:5052,10.0.0.1:5050",
    ],
  ],
  "bundle create": [
    ["On a master's machine, bundle the last two hours", "tepui bundle create incident.tepui --from 2h"],
    ["Redact an export or a backup", "tepui bundle create incident.tepui --log backup.tepui"],
  ],
  "bundle show": [["Show the versions and doctor's findings", "tepui bundle show incident.tepui"]],
  doctor: [
    ["Check this machine; some checks need root", "tepui doctor host"],
    ["Check a cluster", "tepui doctor cluster --master 10.0.0.1:5050"],
    ["Verify the production checklist", "tepui doctor --production"],
  ],
  rebalance: [
    ["Show which instances would move", "tepui rebalance --dry-run"],
    ["Spread one service again", "tepui rebalance web"],
  ],
  queue: [
    ["See what waits, why, and when it will start", "tepui queue"],
    ["Follow one job", "tepui queue train --watch"],
    ["See what was waiting ten minutes ago", "tepui queue --at 10m"],
  ],
  events: [
    ["See what happened to a service in the last hour", "tepui events web --since 1h"],
    ["Find who changed what in an exported log", "tepui events --changes --log incident.tepui"],
  ],
  why: [
    ["Explain why a service is not running", "tepui why web"],
    ["Explain why it was not running ten minutes ago", "tepui why web --at 10m"],
  ],
  whatif: [
    [
      "Replay the log with a different role weight",
      "tepui whatif --log /var/lib/tepui/master --weights web=3",
    ],
    ["Show what preemption would have done", "tepui whatif --log /var/lib/tepui/master --preemption"],
    [
      "Show the effect of two more machines like node3",
      "tepui whatif --log /var/lib/tepui/master --add-agents node3=2",
    ],
    [
      "Check that a new definition would have fit without a rack",
      "tepui whatif --log /var/lib/tepui/master --apply shop.yaml --without rack=r2",
    ],
  ],
  version: [["Print the version", "tepui version"]],
  completion: [
    ["Enable completion in bash (add this line to ~/.bashrc)", "source <(tepui completion bash)"],
    ["Enable completion in zsh (add this line to ~/.zshrc)", "source <(tepui completion zsh)"],
    ["Install completion for fish", "tepui completion fish > ~/.config/fish/completions/tepui.fish"],
  ],
};

/** A command with subcommands shows the first example of each. */
export function examplesFor(command: Command): readonly Example[] {
  if (command.commands.length === 0) return EXAMPLES[commandPath(command)] ?? [];
  return command.commands.flatMap((child) => examplesFor(child).slice(0, 1));
}

/** For example `service run`. The command must have been added to the program. */
export function commandPath(command: Command): string {
  return command.parent === null ? "" : `${commandPath(command.parent)} ${command.name()}`.trimStart();
}

export function formatExamples(examples: readonly Example[], indent = ""): string {
  return examples.map(([comment, line]) => `${indent}# ${comment}\n${indent}${line}`).join("\n\n");
}
