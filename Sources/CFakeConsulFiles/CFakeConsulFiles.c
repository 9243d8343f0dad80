/* SPDX-License-Identifier: MIT */
/* Embeds files in the binary. Unlike a Swift literal of the same size, this costs no compile time.
   The names are relative to the target's header search paths in Package.swift. */
#include "CFakeConsulFiles.h"

#define WEB_UI_FILES(EACH) \
    EACH(access_js, "access.js") \
    EACH(agents_js, "agents.js") \
    EACH(base_css, "base.css") \
    EACH(catalog_css, "catalog.css") \
    EACH(catalog_js, "catalog.js") \
    EACH(charts_js, "charts.js") \
    EACH(clock_js, "clock.js") \
    EACH(consul_js, "consul.js") \
    EACH(controls_js, "controls.js") \
    EACH(snippets_js, "snippets.js") \
    EACH(dom_js, "dom.js") \
    EACH(drawing_js, "drawing.js") \
    EACH(exam_html, "exam.html") \
    EACH(format_js, "format.js") \
    EACH(frame_html, "frame.html") \
    EACH(go_js, "go.js") \
    EACH(health_js, "health.js") \
    EACH(index_html, "index.html") \
    EACH(instances_js, "instances.js") \
    EACH(keys_js, "keys.js") \
    EACH(lanes_js, "lanes.js") \
    EACH(map_js, "map.js") \
    EACH(openapi_json, "openapi.json") \
    EACH(main_css, "main.css") \
    EACH(main_js, "main.js") \
    EACH(overview_js, "overview.js") \
    EACH(parts_js, "parts.js") \
    EACH(python_js, "python.js") \
    EACH(diagram_css, "diagram.css") \
    EACH(diagram_js, "diagram.js") \
    EACH(report_html, "report.html") \
    EACH(requests_js, "requests.js") \
    EACH(run_js, "run.js") \
    EACH(runs_js, "runs.js") \
    EACH(schema_js, "schema.js") \
    EACH(services_js, "services.js") \
    EACH(simulation_js, "simulation.js") \
    EACH(status_js, "status.js") \
    EACH(summary_js, "summary.js") \
    EACH(swift_js, "swift.js") \
    EACH(table_js, "table.js") \
    EACH(ui_html, "ui.html") \
    EACH(ui_js, "ui.js") \
    EACH(values_js, "values.js") \
    EACH(view_js, "view.js") \
    EACH(viewer_js, "viewer.js")

#define TABLE_FILES(EACH) \
    EACH(agent_flags_txt, "agent-flags.txt") \
    EACH(ca_settings_txt, "ca-settings.txt") \
    EACH(changes_txt, "changes.txt") \
    EACH(client_fields_txt, "client-fields.txt") \
    EACH(config_entries_txt, "config-entries.txt") \
    EACH(exporter_metrics_txt, "exporter-metrics.txt") \
    EACH(failures_json, "failures.json") \
    EACH(metrics_json, "metrics.json") \
    EACH(rfc_networks_txt, "rfc-networks.txt") \
    EACH(rpc_methods_txt, "rpc-methods.txt") \
    EACH(rpc_names_txt, "rpc-names.txt")

/* What only the command line needs. */
#define COMMAND_FILES(EACH) \
    EACH(commands_txt, "commands.txt") \
    EACH(client_types_json, "client-types.json") \
    EACH(snapshot_requests_json, "snapshot-requests.json")

/* Built-in scenarios, the exam's rules and test cases (in the order of its report), and known clients. */
#define SCENARIO_FILES(EACH) \
    EACH(acl_not_found_hcl, "Library/acl-not-found.hcl") \
    EACH(agent_restart_hcl, "Library/agent-restart.hcl") \
    EACH(agent_restart_with_locks_hcl, "Library/agent-restart-with-locks.hcl") \
    EACH(anti_entropy_hcl, "Library/anti-entropy.hcl") \
    EACH(blocked_gossip_port_hcl, "Library/blocked-gossip-port.hcl") \
    EACH(blocked_rpc_port_hcl, "Library/blocked-rpc-port.hcl") \
    EACH(careful_deployment_hcl, "Library/careful-deployment.hcl") \
    EACH(careless_deployment_hcl, "Library/careless-deployment.hcl") \
    EACH(clock_skew_hcl, "Library/clock-skew.hcl") \
    EACH(datacenter_cut_hcl, "Library/datacenter-cut.hcl") \
    EACH(deregister_critical_hcl, "Library/deregister-critical.hcl") \
    EACH(dns_during_election_hcl, "Library/dns-during-election.hcl") \
    EACH(eager_check_hcl, "Library/eager-check.hcl") \
    EACH(early_response_hcl, "Library/early-response.hcl") \
    EACH(expiring_certificates_hcl, "Library/expiring-certificates.hcl") \
    EACH(flapping_service_hcl, "Library/flapping-service.hcl") \
    EACH(full_disk_hcl, "Library/full-disk.hcl") \
    EACH(gossip_storm_hcl, "Library/gossip-storm.hcl") \
    EACH(gray_server_hcl, "Library/gray-server.hcl") \
    EACH(instances_vanish_hcl, "Library/instances-vanish.hcl") \
    EACH(isolated_leader_hcl, "Library/isolated-leader.hcl") \
    EACH(large_cluster_hcl, "Library/large-cluster.hcl") \
    EACH(leader_flapping_hcl, "Library/leader-flapping.hcl") \
    EACH(leader_loss_hcl, "Library/leader-loss.hcl") \
    EACH(lock_holder_dies_hcl, "Library/lock-holder-dies.hcl") \
    EACH(mass_registration_hcl, "Library/mass-registration.hcl") \
    EACH(mass_restart_hcl, "Library/mass-restart.hcl") \
    EACH(one_way_partition_hcl, "Library/one-way-partition.hcl") \
    EACH(power_loss_hcl, "Library/power-loss.hcl") \
    EACH(quorum_loss_hcl, "Library/quorum-loss.hcl") \
    EACH(quorum_recovery_hcl, "Library/quorum-recovery.hcl") \
    EACH(replaced_machine_hcl, "Library/replaced-machine.hcl") \
    EACH(rollback_hcl, "Library/rollback.hcl") \
    EACH(rollback_without_data_hcl, "Library/rollback-without-data.hcl") \
    EACH(rolling_restart_hcl, "Library/rolling-restart.hcl") \
    EACH(rpc_limit_hcl, "Library/rpc-limit.hcl") \
    EACH(session_expiry_storm_hcl, "Library/session-expiry-storm.hcl") \
    EACH(slow_catalog_hcl, "Library/slow-catalog.hcl") \
    EACH(slow_deployment_hcl, "Library/slow-deployment.hcl") \
    EACH(slow_disk_hcl, "Library/slow-disk.hcl") \
    EACH(snapshot_restore_hcl, "Library/snapshot-restore.hcl") \
    EACH(split_brain_hcl, "Library/split-brain.hcl") \
    EACH(stale_follower_hcl, "Library/stale-follower.hcl") \
    EACH(thundering_herd_hcl, "Library/thundering-herd.hcl") \
    EACH(unknown_service_hcl, "Library/unknown-service.hcl") \
    EACH(upgrade_hcl, "Library/upgrade.hcl") \
    EACH(upgrade_in_a_hurry_hcl, "Library/upgrade-in-a-hurry.hcl") \
    EACH(upgrade_leader_first_hcl, "Library/upgrade-leader-first.hcl") \
    EACH(consul_template_hcl, "Clients/consul-template.hcl") \
    EACH(envoy_hcl, "Clients/envoy.hcl") \
    EACH(go_lock_hcl, "Clients/go-lock.hcl") \
    EACH(go_watch_hcl, "Clients/go-watch.hcl") \
    EACH(haproxy_hcl, "Clients/haproxy.hcl") \
    EACH(patroni_hcl, "Clients/patroni.hcl") \
    EACH(prometheus_hcl, "Clients/prometheus.hcl") \
    EACH(traefik_hcl, "Clients/traefik.hcl") \
    EACH(traefik_kv_hcl, "Clients/traefik-kv.hcl") \
    EACH(traefik_watch_hcl, "Clients/traefik-watch.hcl")

#define FILES(EACH) WEB_UI_FILES(EACH) TABLE_FILES(EACH) COMMAND_FILES(EACH) SCENARIO_FILES(EACH)

/* The compiler records __has_include as a dependency, but not .incbin. So this rebuilds the target when a file changes. */
#define EXISTS(symbol, file) __has_include(file) &&
#if !(FILES(EXISTS) 1)
#error "an embedded file is missing"
#endif

#if defined(__APPLE__)
#define DATA ".const_data\n"
#define SYMBOL(name) "_" #name
#else
#define DATA ".section .rodata\n"
#define SYMBOL(name) #name
#endif

#define LABEL(name) ".globl " SYMBOL(name) "\n" SYMBOL(name) ":\n"
#define EMBED(symbol, file) \
    extern const unsigned char fake_consul_##symbol[], fake_consul_##symbol##_end[]; \
    __asm__(DATA LABEL(fake_consul_##symbol) ".incbin \"" file "\"\n" LABEL(fake_consul_##symbol##_end) ".byte 0\n.text\n");
#define ENTRY(symbol, file) {file, fake_consul_##symbol, fake_consul_##symbol##_end},

FILES(EMBED)

const struct fake_consul_file *fake_consul_files(void) {
    static const struct fake_consul_file files[] = {FILES(ENTRY) {0, 0, 0}};
    return files;
}
