- port: 53
  transport: udp
  servers:
  - source: [ListenerSet, default, more, dns]
    handler:
      source: [UDPRoute, default, dns, '0']
      backends:
      - upstream:
          service: [default, web]
          port: 80
          port_name: dns
          protocol: udp
- port: 443
  transport: tls
  servers:
  - source: [Gateway, default, front, https]
    server_name: app.test
    tls:
      certificates:
      - secret: [default, tls]
      client_authorities: AUTHORITY
    handler:
      name: Gateway/default/front/https
      hosts:
      - hostname: app.test
        rules:
        - source: [GRPCRoute, default, cart, '0']
          match:
            path: {type: exact, value: /shop.Cart/Add}
          action:
            backends:
            - upstream:
                service: [default, web]
                port: 80
                port_name: http
                protocol: http2
                tls:
                  server_name: web.test
                  trust: system
                  uris: ['spiffe://web']
                  client_certificate:
                    secret: [default, tls]
        - source: [HTTPRoute, default, web, api]
          match:
            path: {value: /api}
            method: GET
            headers:
            - {name: x-beta, value: y.*, regex: true}
          action:
            backends:
            - upstream:
                service: [default, web]
                port: 80
                port_name: http
                tls:
                  server_name: web.test
                  trust: system
                  uris: ['spiffe://web']
                  client_certificate:
                    secret: [default, tls]
              weight: 9
            - {upstream: null}
            host: inner
            path: {type: prefix, value: /v2}
            mirrors:
            - upstream:
                service: [default, web]
                port: 80
                port_name: http
                tls:
                  server_name: web.test
                  trust: system
                  uris: ['spiffe://web']
                  client_certificate:
                    secret: [default, tls]
              share: 0.25
            request_timeout: 90.0
            backend_timeout: 0.5
            retry:
              attempts: 2
              codes: [503]
          request_headers:
            set:
            - [a, b]
            remove: [c]
          cors:
            origins: ['https://*.test']
            methods: [GET]
            max_age: 60
        - source: [HTTPRoute, default, web, '1']
          action: {status: 308, host: new.test, port: 8443}
      - hostname: '*.test'
        rules:
        - source: [Gateway, default, front, https]
          action: {status: 421, reason: the host belongs to another listener than the connection's server name does}
  - source: [Gateway, default, front, tls]
    server_name: '*.test'
    handler:
      source: [Gateway, default, front, tls]
      backends: []
  - source: [Gateway, default, front, tls]
    server_name: db.test
    handler:
      source: [TLSRoute, default, db, '0']
      backends:
      - upstream:
          service: [default, web]
          port: 80
          port_name: http
          protocol: tcp
  http3: true
