# Deskraft behind Traefik 3: a dynamic configuration. Change the name, the certificates and the three addresses, and start it:
#   traefik --entrypoints.websecure.address=:443 --providers.file.filename=/etc/traefik/deskraft.yml
# What the nodes need: docs/operating/install.md. Traefik passes on Host, sets X-Forwarded-For and flushes event streams by default.
http:
  routers:
    deskraft:
      rule: Host(`desks.example.org`)
      entryPoints: [websecure]
      middlewares: [deskraft-headers, deskraft-retry]
      service: deskraft
      tls: {}
  middlewares:
    deskraft-headers:
      headers:
        stsSeconds: 31536000
        customRequestHeaders: {Forwarded: ""}  # or a client can hide its address
    deskraft-retry:
      retry: {attempts: 3}
  services:
    deskraft:  # without a majority no node is ready, and those that are alive serve the read-only page
      failover: {service: deskraft-ready, fallback: deskraft-alive}
    deskraft-ready:
      loadBalancer:
        serversTransport: deskraft
        healthCheck: {path: /readyz, interval: 4s, timeout: 3s}
        servers: &nodes  # nodes without `tls`: http://, and no rootCAs
          - url: https://10.0.0.1:8001
          - url: https://10.0.0.2:8001
          - url: https://10.0.0.3:8001
    deskraft-alive:
      loadBalancer:
        serversTransport: deskraft
        healthCheck: {path: /livez, interval: 4s, timeout: 3s}
        servers: *nodes
  serversTransports:
    deskraft:
      serverName: desks.example.org
      rootCAs: [/etc/ssl/deskraft/ca.pem]
      forwardingTimeouts: {dialTimeout: 1s, idleConnTimeout: 60s}  # nodes close idle connections after 75 seconds
tls:
  certificates:
    - {certFile: /etc/ssl/deskraft/site.crt, keyFile: /etc/ssl/deskraft/site.key}
