# Both listeners pass each request on to where it was going before the redirect, and add a header to the response.
static_resources:
  clusters:
    - {name: original, type: ORIGINAL_DST, lb_policy: CLUSTER_PROVIDED}
  listeners:
    - name: outbound
      address: {socket_address: {address: 0.0.0.0, port_value: 15001}}
      additional_addresses: [{address: {socket_address: {address: "::", port_value: 15001}}}]
      listener_filters:
        - name: original_dst
          typed_config: {"@type": type.googleapis.com/envoy.extensions.filters.listener.original_dst.v3.OriginalDst}
      filter_chains:
        - filters:
            - name: http
              typed_config:
                "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
                stat_prefix: outbound
                http_filters:
                  - name: router
                    typed_config: {"@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router}
                route_config:
                  response_headers_to_add: [{header: {key: x-mesh-outbound, value: "%HOSTNAME% to %UPSTREAM_HOST%"}}]
                  virtual_hosts:
                    - {name: any, domains: ["*"], routes: [{match: {prefix: /}, route: {cluster: original}}]}
    - name: inbound
      address: {socket_address: {address: 0.0.0.0, port_value: 15006}}
      additional_addresses: [{address: {socket_address: {address: "::", port_value: 15006}}}]
      listener_filters:
        - name: original_dst
          typed_config: {"@type": type.googleapis.com/envoy.extensions.filters.listener.original_dst.v3.OriginalDst}
      filter_chains:
        - filters:
            - name: http
              typed_config:
                "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
                stat_prefix: inbound
                http_filters:
                  - name: router
                    typed_config: {"@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router}
                route_config:
                  response_headers_to_add: [{header: {key: x-mesh-inbound, value: "%HOSTNAME% from %DOWNSTREAM_REMOTE_ADDRESS_WITHOUT_PORT%"}}]
                  virtual_hosts:
                    - {name: any, domains: ["*"], routes: [{match: {prefix: /}, route: {cluster: original}}]}
