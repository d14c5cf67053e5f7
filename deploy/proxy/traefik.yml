# Deskraft behind Traefik 3.7: a dynamic configuration. Change the name (everywhere), the certificates and the three addresses, and start it:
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
    deskraft-reads:  # the longest rule that matches is used
      rule: Host(`desks.example.org`) && Method(`GET`)
      entryPoints: [websecure]
      middlewares: [deskraft-headers, deskraft-retry-read]
      service: deskraft
      tls: {}
    deskraft-long:  # files, sign-on and test mail take longer
      rule: Host(`desks.example.org`) && PathRegexp(`/api/v1/(auth/oidc/|cluster/backup|.*export|admin/(.*import|.*picture|.*/closures|passes/ledger|sso/test-result|test-mail))`)
      entryPoints: [websecure]
      middlewares: [deskraft-headers, deskraft-retry]
      service: deskraft-long
      tls: {}
  middlewares:
    deskraft-headers:
      headers:
        stsSeconds: 31536000
        customRequestHeaders: {Forwarded: ""}  # or a client can hide its address
    deskraft-retry:  # only what was not sent, because a hung node may still apply a write
      retry: {attempts: 3}
    deskraft-retry-read:
      retry: {attempts: 3, status: ["502", "504"]}
  services:
    deskraft:  # without a majority no node is ready, and those that are alive serve the read-only page
      failover: {service: deskraft-ready, fallback: deskraft-alive}
    deskraft-ready:
      loadBalancer:
        serversTransport: deskraft
        healthCheck: &ready {path: /readyz, interval: 1s, timeout: 900ms}
        servers: &nodes  # nodes without `tls`: http://, and no rootCAs
          - url: https://10.0.0.1:8001
          - url: https://10.0.0.2:8001
          - url: https://10.0.0.3:8001
    deskraft-alive:
      loadBalancer:
        serversTransport: deskraft
        healthCheck: {path: /livez, interval: 4s, timeout: 3s}
        servers: *nodes
    deskraft-long:
      failover: {service: deskraft-long-ready, fallback: deskraft-alive}
    deskraft-long-ready:
      loadBalancer:
        serversTransport: deskraft-long
        healthCheck: *ready
        servers: *nodes
  serversTransports:
    deskraft:
      serverName: desks.example.org
      rootCAs: [/etc/ssl/deskraft/ca.pem]
      forwardingTimeouts:
        dialTimeout: 1s
        responseHeaderTimeout: 2700ms  # a node answers within 2.5 seconds, and clients give up after 3
        idleConnTimeout: 60s  # nodes close idle connections after 75 seconds
    deskraft-long:
      serverName: desks.example.org
      rootCAs: [/etc/ssl/deskraft/ca.pem]
      forwardingTimeouts: {dialTimeout: 1s, responseHeaderTimeout: 60s, idleConnTimeout: 60s}
tls:
  certificates:
    - {certFile: /etc/ssl/deskraft/site.crt, keyFile: /etc/ssl/deskraft/site.key}
