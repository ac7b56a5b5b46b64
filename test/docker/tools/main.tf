terraform {
  required_providers {
    docker = { source = "kreuzwerker/docker" }
  }
}

resource "docker_image" "busybox" {
  name         = "busybox:latest"
  keep_locally = true
}

resource "docker_network" "plain" {
  name = "tofu-plain"
}

resource "docker_network" "subnet" {
  name    = "tofu-subnet"
  options = { "com.docker.network.driver.mtu" = "1400" }
  ipam_config {
    subnet = "172.28.0.0/24"
  }
}

resource "docker_volume" "data" {
  name = "tofu-data"
}

resource "docker_container" "web" {
  name        = "tofu-web"
  image       = docker_image.busybox.image_id
  command     = ["sleep", "1000"]
  restart     = "unless-stopped"
  env         = ["A=1"]
  domainname  = "example.test"
  log_driver  = "syslog"
  log_opts    = { tag = "web" }
  cpu_set     = "0"
  memory      = 64
  memory_swap = 128
  ports {
    internal = 80
    external = 8091
  }
  networks_advanced {
    name    = docker_network.subnet.name
    aliases = ["web"]
  }
  mounts {
    type   = "volume"
    source = docker_volume.data.name
    target = "/data"
    volume_options {}
  }
  healthcheck {
    test = ["CMD", "true"]
  }
}

resource "docker_secret" "password" {
  name = "tofu-password"
  data = base64encode("x")
}

resource "docker_config" "settings" {
  name = "tofu-settings"
  data = base64encode("x")
}

resource "docker_service" "worker" {
  name = "tofu-worker"
  task_spec {
    container_spec {
      image = docker_image.busybox.repo_digest
      args  = ["sleep", "1000"]
      secrets {
        secret_id   = docker_secret.password.id
        secret_name = docker_secret.password.name
        file_name   = "password"
      }
      configs {
        config_id   = docker_config.settings.id
        config_name = docker_config.settings.name
        file_name   = "/settings"
      }
    }
    log_driver {
      name    = "syslog"
      options = { tag = "worker" }
    }
  }
}
