listeners:
  tcp-443:
    name: tcp-443
    address:
      socket_address: {address: '::', port_value: 443, protocol: TCP, ipv4_compat: true}
    per_connection_buffer_limit_bytes: 32768
    filter_chains:
    - name: 443/*.test
      filter_chain_match:
        server_names: ['*.test']
      filters:
      - name: envoy.filters.network.http_connection_manager
        typed_config:
          '@type': type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
          stat_prefix: ingress_https
          codec_type: AUTO
          rds:
            route_config_name: 443/web
            config_source:
              ads: {}
          scheme_header_transformation: {scheme_to_overwrite: https}
          use_remote_address: true
          append_x_forwarded_port: true
          early_header_mutation_extensions:
          - name: envoy.http.early_header_mutation.header_mutation
            typed_config:
              '@type': type.googleapis.com/envoy.extensions.http.early_header_mutation.header_mutation.v3.HeaderMutation
              mutations:
              - remove_on_match:
                  key_matcher: {prefix: x-forwarded-}
              - remove_on_match:
                  key_matcher: {prefix: x-envoy-}
              - {remove: forwarded}
              - {remove: proxy}
              - append:
                  header: {key: x-forwarded-host, value: '%REQ(:AUTHORITY)%'}
                  append_action: OVERWRITE_IF_EXISTS_OR_ADD
              - append:
                  header: {key: x-real-ip, value: '%DOWNSTREAM_DIRECT_REMOTE_ADDRESS_WITHOUT_PORT%'}
                  append_action: OVERWRITE_IF_EXISTS_OR_ADD
          normalize_path: true
          merge_slashes: true
          path_with_escaped_slashes_action: UNESCAPE_AND_REDIRECT
          strip_trailing_host_dot: true
          request_headers_timeout: 10s
          stream_idle_timeout: 300s
          max_request_headers_kb: 60
          common_http_protocol_options: {idle_timeout: 300s, max_headers_count: 100, headers_with_underscores_action: DROP_HEADER}
          http2_protocol_options: {max_concurrent_streams: 100, initial_stream_window_size: 65536, initial_connection_window_size: 1048576}
          http_protocol_options:
            accept_http_10: true
            ignore_http_11_upgrade:
            - {prefix: TLS/}
          server_header_transformation: PASS_THROUGH
          upgrade_configs:
          - upgrade_type: websocket
            filters:
            - name: envoy.filters.http.rbac
              typed_config: {'@type': type.googleapis.com/envoy.extensions.filters.http.rbac.v3.RBAC}
              disabled: true
            - name: envoy.filters.http.local_ratelimit
              typed_config: {'@type': type.googleapis.com/envoy.extensions.filters.http.local_ratelimit.v3.LocalRateLimit,
                stat_prefix: ingress}
              disabled: true
            - name: envoy.filters.http.cors
              typed_config: {'@type': type.googleapis.com/envoy.extensions.filters.http.cors.v3.Cors}
              disabled: true
            - name: envoy.filters.http.lua
              typed_config: {'@type': type.googleapis.com/envoy.extensions.filters.http.lua.v3.Lua, clear_route_cache: false}
              disabled: true
            - name: envoy.filters.http.stateful_session
              typed_config: {'@type': type.googleapis.com/envoy.extensions.filters.http.stateful_session.v3.StatefulSession}
              disabled: true
            - name: envoy.filters.http.router
              typed_config: {'@type': type.googleapis.com/envoy.extensions.filters.http.router.v3.Router}
          local_reply_config:
            mappers:
            - filter:
                and_filter:
                  filters:
                  - status_code_filter:
                      comparison:
                        value: {default_value: 500}
                  - header_filter:
                      header:
                        name: content-type
                        string_match: {prefix: application/grpc}
              status_code: 503
          http_filters:
          - name: envoy.filters.http.rbac
            typed_config: {'@type': type.googleapis.com/envoy.extensions.filters.http.rbac.v3.RBAC}
            disabled: true
          - name: envoy.filters.http.local_ratelimit
            typed_config: {'@type': type.googleapis.com/envoy.extensions.filters.http.local_ratelimit.v3.LocalRateLimit, stat_prefix: ingress}
            disabled: true
          - name: envoy.filters.http.cors
            typed_config: {'@type': type.googleapis.com/envoy.extensions.filters.http.cors.v3.Cors}
            disabled: true
          - name: envoy.filters.http.lua
            typed_config: {'@type': type.googleapis.com/envoy.extensions.filters.http.lua.v3.Lua, clear_route_cache: false}
            disabled: true
          - name: envoy.filters.http.filter_chain
            typed_config: {'@type': type.googleapis.com/envoy.extensions.filters.http.filter_chain.v3.FilterChainConfig}
            disabled: true
          - name: envoy.filters.http.stateful_session
            typed_config: {'@type': type.googleapis.com/envoy.extensions.filters.http.stateful_session.v3.StatefulSession}
            disabled: true
          - name: envoy.filters.http.router
            typed_config: {'@type': type.googleapis.com/envoy.extensions.filters.http.router.v3.Router}
          access_log:
          - name: envoy.access_loggers.stdout
            typed_config:
              '@type': type.googleapis.com/envoy.extensions.access_loggers.stream.v3.StdoutAccessLog
              log_format:
                json_format: {start_time: '%START_TIME%', client: '%DOWNSTREAM_REMOTE_ADDRESS_WITHOUT_PORT%', service: '%UPSTREAM_CLUSTER%',
                  endpoint: '%UPSTREAM_HOST%', duration_ms: '%DURATION%', bytes_received: '%BYTES_RECEIVED%', bytes_sent: '%BYTES_SENT%',
                  flags: '%RESPONSE_FLAGS%', route: '%ROUTE_NAME%', method: '%REQ(:METHOD)%', host: '%REQ(X-FORWARDED-HOST):256%',
                  path: '%PATH(NQ:ORIG_OR_PATH):1024%', protocol: '%PROTOCOL%', status: '%RESPONSE_CODE%', details: '%RESPONSE_CODE_DETAILS%',
                  request_id: '%REQ(X-REQUEST-ID)%', user_agent: '%REQ(USER-AGENT):256%'}
      transport_socket:
        name: envoy.transport_sockets.tls
        typed_config:
          '@type': type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.DownstreamTlsContext
          common_tls_context:
            tls_params: {tls_minimum_protocol_version: TLSv1_2, tls_maximum_protocol_version: TLSv1_3}
            alpn_protocols: [h2, http/1.1]
            tls_certificate_sds_secret_configs:
            - name: certificate/shop/tls
              sds_config:
                ads: {}
          require_client_certificate: false
      transport_socket_connect_timeout: 10s
    listener_filters:
    - name: envoy.filters.listener.tls_inspector
      typed_config: {'@type': type.googleapis.com/envoy.extensions.filters.listener.tls_inspector.v3.TlsInspector}
    listener_filters_timeout: 10s
  udp-53:
    name: udp-53
    address:
      socket_address: {address: '::', port_value: 53, protocol: UDP, ipv4_compat: true}
    udp_listener_config:
      downstream_socket_config: {max_rx_datagram_size: 9000, prefer_gro: false}
    listener_filters:
    - name: envoy.filters.udp_listener.udp_proxy
      typed_config:
        '@type': type.googleapis.com/envoy.extensions.filters.udp.udp_proxy.v3.UdpProxyConfig
        stat_prefix: ingress_udp
        matcher:
          on_no_match:
            action:
              name: route
              typed_config: {'@type': type.googleapis.com/envoy.extensions.filters.udp.udp_proxy.v3.Route, cluster: shop/dns/53/4c27c9a1132099a7}
        upstream_socket_config: {max_rx_datagram_size: 9000, prefer_gro: false}
        access_log:
        - name: envoy.access_loggers.stdout
          typed_config:
            '@type': type.googleapis.com/envoy.extensions.access_loggers.stream.v3.StdoutAccessLog
            log_format:
              json_format: {start_time: '%START_TIME%', client: '%DOWNSTREAM_REMOTE_ADDRESS_WITHOUT_PORT%', service: '%UPSTREAM_CLUSTER%',
                endpoint: '%UPSTREAM_HOST%', duration_ms: '%DURATION%', bytes_received: '%DYNAMIC_METADATA(udp.proxy.session:bytes_received)%',
                bytes_sent: '%DYNAMIC_METADATA(udp.proxy.session:bytes_sent)%', flags: '%RESPONSE_FLAGS%', route: HTTPRoute/shop/web/0}
routes:
  443/web:
    name: 443/web
    virtual_hosts:
    - name: a.test
      domains: [a.test]
      routes:
      - name: HTTPRoute/shop/web/0
        match: {path_separated_prefix: /api}
        route:
          weighted_clusters:
            clusters:
            - {name: shop/api/443/b6ac85f115c7cb40, weight: 1}
            - {name: invalid-backend, weight: 1}
          cluster_not_found_response_code: INTERNAL_SERVER_ERROR
          timeout: 0s
          regex_rewrite:
            pattern: {regex: ^/api/*}
            substitution: /
    - name: '*.test'
      domains: ['*.test']
      routes:
      - name: HTTPRoute/shop/web/0
        match: {prefix: /}
        redirect: {response_code: FOUND, host_redirect: a.test}
    ignore_port_in_host_matching: true
    most_specific_header_mutations_wins: true
    request_headers_to_add:
    - header: {key: x-envoy-retry-on, value: '%CEL(request.method in [''GET'', ''HEAD''] ? ''reset'' : '''')%'}
      append_action: OVERWRITE_IF_EXISTS_OR_ADD
    response_headers_to_remove: [x-envoy-upstream-service-time]
clusters:
  shop/api/443/b6ac85f115c7cb40:
    name: shop/api/443/b6ac85f115c7cb40
    alt_stat_name: shop_api_443
    connect_timeout: 5s
    per_connection_buffer_limit_bytes: 32768
    circuit_breakers:
      thresholds:
      - {max_connections: 16384, max_pending_requests: 16384, max_requests: 16384, max_retries: 16384}
    type: EDS
    eds_cluster_config:
      eds_config:
        ads: {}
    typed_extension_protocol_options:
      envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
        '@type': type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
        explicit_http_config:
          http2_protocol_options: {initial_stream_window_size: 65536, initial_connection_window_size: 1048576}
        common_http_protocol_options: {idle_timeout: 60s}
        retry_policy:
          retry_on: connect-failure,refused-stream,reset-before-request
          num_retries: 2
          retry_host_predicate:
          - name: previous_hosts
            typed_config: {'@type': type.googleapis.com/envoy.extensions.retry.host.previous_hosts.v3.PreviousHostsPredicate}
          host_selection_retry_max_attempts: 3
    transport_socket:
      name: envoy.transport_sockets.tls
      typed_config:
        '@type': type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.UpstreamTlsContext
        common_tls_context:
          tls_params: {tls_minimum_protocol_version: TLSv1_2, tls_maximum_protocol_version: TLSv1_3}
          alpn_protocols: [h2]
          validation_context_sds_secret_config:
            name: validation/shop/api/443/b6ac85f115c7cb40
            sds_config:
              ads: {}
        sni: api
  shop/dns/53/4c27c9a1132099a7:
    name: shop/dns/53/4c27c9a1132099a7
    alt_stat_name: shop_dns_53
    connect_timeout: 5s
    per_connection_buffer_limit_bytes: 32768
    circuit_breakers:
      thresholds:
      - {max_connections: 16384, max_pending_requests: 16384, max_requests: 16384, max_retries: 16384}
    type: EDS
    eds_cluster_config:
      eds_config:
        ads: {}
secrets:
  certificate/shop/tls:
    name: certificate/shop/tls
    tls_certificate:
      certificate_chain: {inline_string: CHAIN}
      private_key: {inline_string: KEY}
  validation/shop/api/443/b6ac85f115c7cb40:
    name: validation/shop/api/443/b6ac85f115c7cb40
    validation_context:
      trusted_ca: {inline_string: CA}
      match_typed_subject_alt_names:
      - san_type: URI
        matcher: {exact: 'spiffe://api'}
