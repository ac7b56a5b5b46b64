- hosts: localhost
  gather_facts: false
  tasks:
    - community.docker.docker_network:
        name: ansible-net
        driver: overlay
        attachable: true
        ipam_config: [{ subnet: 172.29.1.0/24 }, { subnet: 172.29.2.0/24 }]
    - community.docker.docker_volume:
        name: ansible-data
        labels: { team: shop }
    - community.docker.docker_container:
        name: ansible-web
        image: busybox
        command: [sleep, "1000"]
        working_dir: /tmp
        env: { A: "1" }
        domainname: example.test
        log_driver: syslog
        log_options: { tag: web }
        cpuset_cpus: "0"
        blkio_weight: 300
        oom_score_adj: 5
        memory: 64M
        memory_swappiness: 0
        published_ports: ["8092:80"]
        networks: [{ name: ansible-net, aliases: [web] }]
        mounts: [{ source: ansible-data, target: /data }]
        ulimits: ["core:0:0"]
    - community.docker.docker_container:
        name: ansible-linked
        image: busybox
        state: present
        links: ["ansible-web:web"]
    - community.docker.docker_secret:
        name: ansible-password
        data: x
    - community.docker.docker_swarm_service:
        name: ansible-worker
        image: busybox:latest
        args: [sleep, "1000"]
        secrets: [{ secret_name: ansible-password }]
        logging: { driver: syslog, options: { tag: worker } }
        update_config: { parallelism: 2 }
        restart_config: { condition: on-failure }
        mounts: [{ type: tmpfs, source: "", target: /scratch }]
        publish: [{ published_port: 8093, target_port: 80 }]
