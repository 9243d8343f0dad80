/* SPDX-License-Identifier: MIT */
/* Includes the files as they are. That takes the compiler no time, unlike a literal of the same size in Swift. */
#include "CFakeConsulFiles.h"

/* The compiler does not follow .incbin. This makes it compile again when one of the files has changed. */
#if !(__has_include("../../FakeConsul/Shell/WebUI/access.js") \
      && __has_include("../../FakeConsul/Tables/agent-flags.txt") \
      && __has_include("../../FakeConsul/Tables/ca-settings.txt") \
      && __has_include("../../FakeConsul/Tables/client-fields.txt") \
      && __has_include("../../FakeConsul/Tables/exporter-metrics.txt") \
      && __has_include("../../FakeConsul/Tables/rfc-networks.txt") \
      && __has_include("../../FakeConsul/Tables/rpc-methods.txt") \
      && __has_include("../../FakeConsul/Tables/rpc-names.txt") \
      && __has_include("../../FakeConsul/Shell/WebUI/agents.js") \
      && __has_include("../../FakeConsul/Shell/WebUI/alerts.html") \
      && __has_include("../../FakeConsul/Shell/WebUI/base.css") \
      && __has_include("../../FakeConsul/Shell/WebUI/catalog.css") \
      && __has_include("../../FakeConsul/Shell/WebUI/catalog.js") \
      && __has_include("../../FakeConsul/Shell/WebUI/clock.js") \
      && __has_include("../../FakeConsul/Shell/WebUI/consul.js") \
      && __has_include("../../FakeConsul/Shell/WebUI/controls.js") \
      && __has_include("../../FakeConsul/Shell/WebUI/snippets.js") \
      && __has_include("../../FakeConsul/Shell/WebUI/dom.js") \
      && __has_include("../../FakeConsul/Shell/WebUI/drawing.js") \
      && __has_include("../../FakeConsul/Shell/WebUI/exam.html") \
      && __has_include("../../FakeConsul/Shell/WebUI/format.js") \
      && __has_include("../../FakeConsul/Shell/WebUI/frame.html") \
      && __has_include("../../FakeConsul/Shell/WebUI/index.html") \
      && __has_include("../../FakeConsul/Shell/WebUI/instances.js") \
      && __has_include("../../FakeConsul/Shell/WebUI/keys.js") \
      && __has_include("../../FakeConsul/Shell/WebUI/lanes.js") \
      && __has_include("../../FakeConsul/Shell/WebUI/map.js") \
      && __has_include("../../FakeConsul/Shell/WebUI/openapi.json") \
      && __has_include("../../FakeConsul/Shell/WebUI/main.css") \
      && __has_include("../../FakeConsul/Shell/WebUI/main.js") \
      && __has_include("../../FakeConsul/Shell/WebUI/parts.js") \
      && __has_include("../../FakeConsul/Shell/WebUI/diagram.css") \
      && __has_include("../../FakeConsul/Shell/WebUI/diagram.js") \
      && __has_include("../../FakeConsul/Shell/WebUI/report.html") \
      && __has_include("../../FakeConsul/Shell/WebUI/requests.js") \
      && __has_include("../../FakeConsul/Shell/WebUI/run.js") \
      && __has_include("../../FakeConsul/Shell/WebUI/runs.js") \
      && __has_include("../../FakeConsul/Shell/WebUI/schema.js") \
      && __has_include("../../FakeConsul/Shell/WebUI/services.js") \
      && __has_include("../../FakeConsul/Shell/WebUI/simulation.js") \
      && __has_include("../../FakeConsul/Shell/WebUI/status.js") \
      && __has_include("../../FakeConsul/Shell/WebUI/summary.js") \
      && __has_include("../../FakeConsul/Shell/WebUI/swift.js") \
      && __has_include("../../FakeConsul/Shell/WebUI/table.js") \
      && __has_include("../../FakeConsul/Shell/WebUI/ui.html") \
      && __has_include("../../FakeConsul/Shell/WebUI/ui.js") \
      && __has_include("../../FakeConsul/Shell/WebUI/values.js") \
      && __has_include("../../FakeConsul/Shell/WebUI/view.js") \
      && __has_include("../../FakeConsul/Shell/WebUI/viewer.js") \
      && __has_include("../../fake-consul/commands.txt") \
      && __has_include("../../fake-consul/client-types.json") \
      && __has_include("../../fake-consul/snapshot-requests.json") \
      && __has_include("../../FakeConsul/Tables/changes.txt") \
      && __has_include("../../FakeConsul/World/Failures/failures.json") \
      && __has_include("../../FakeConsul/Tables/config-entries.txt") \
      && __has_include("../../Scenarios/Exam/rules.hcl") \
      && __has_include("../../FakeConsul/Tables/metrics.json") \
      && __has_include("../../Scenarios/Library/agent-restart.hcl") \
      && __has_include("../../Scenarios/Library/anti-entropy.hcl") \
      && __has_include("../../Scenarios/Library/busy-loop.hcl") \
      && __has_include("../../Scenarios/Library/careful-deployment.hcl") \
      && __has_include("../../Scenarios/Library/careless-deployment.hcl") \
      && __has_include("../../Scenarios/Library/clock-skew.hcl") \
      && __has_include("../../Scenarios/Library/deregister-critical.hcl") \
      && __has_include("../../Scenarios/Library/dns-during-election.hcl") \
      && __has_include("../../Scenarios/Library/eager-check.hcl") \
      && __has_include("../../Scenarios/Library/flapping-service.hcl") \
      && __has_include("../../Scenarios/Library/forgetful-agent.hcl") \
      && __has_include("../../Scenarios/Library/full-disk.hcl") \
      && __has_include("../../Scenarios/Library/gossip-storm.hcl") \
      && __has_include("../../Scenarios/Library/graceful-restart.hcl") \
      && __has_include("../../Scenarios/Library/gray-server.hcl") \
      && __has_include("../../Scenarios/Library/instances-vanish.hcl") \
      && __has_include("../../Scenarios/Library/isolated-leader.hcl") \
      && __has_include("../../Scenarios/Library/lagging-follower.hcl") \
      && __has_include("../../Scenarios/Library/large-cluster.hcl") \
      && __has_include("../../Scenarios/Library/leader-flapping.hcl") \
      && __has_include("../../Scenarios/Library/leader-loss.hcl") \
      && __has_include("../../Scenarios/Library/lock-holder-dies.hcl") \
      && __has_include("../../Scenarios/Library/lost-datacenter-link.hcl") \
      && __has_include("../../Scenarios/Library/mass-registration.hcl") \
      && __has_include("../../Scenarios/Library/mass-restart.hcl") \
      && __has_include("../../Scenarios/Library/one-way-partition.hcl") \
      && __has_include("../../Scenarios/Library/power-loss.hcl") \
      && __has_include("../../Scenarios/Library/quorum-loss.hcl") \
      && __has_include("../../Scenarios/Library/quorum-recovery.hcl") \
      && __has_include("../../Scenarios/Library/rate-limited.hcl") \
      && __has_include("../../Scenarios/Library/replaced-machine.hcl") \
      && __has_include("../../Scenarios/Library/rollback.hcl") \
      && __has_include("../../Scenarios/Library/rollback-without-data.hcl") \
      && __has_include("../../Scenarios/Library/rolling-restart.hcl") \
      && __has_include("../../Scenarios/Library/session-expiry-storm.hcl") \
      && __has_include("../../Scenarios/Library/slow-catalog.hcl") \
      && __has_include("../../Scenarios/Library/slow-deployment.hcl") \
      && __has_include("../../Scenarios/Library/slow-disk.hcl") \
      && __has_include("../../Scenarios/Library/snapshot-restore.hcl") \
      && __has_include("../../Scenarios/Library/split-brain.hcl") \
      && __has_include("../../Scenarios/Library/thundering-herd.hcl") \
      && __has_include("../../Scenarios/Library/token-revoked.hcl") \
      && __has_include("../../Scenarios/Library/upgrade.hcl") \
      && __has_include("../../Scenarios/Library/upgrade-in-a-hurry.hcl") \
      && __has_include("../../Scenarios/Library/upgrade-leader-first.hcl") \
      && __has_include("../../Scenarios/ExamCases/peace.hcl") \
      && __has_include("../../Scenarios/ExamCases/no-leader.hcl") \
      && __has_include("../../Scenarios/ExamCases/lost-quorum.hcl") \
      && __has_include("../../Scenarios/ExamCases/rate-limit.hcl") \
      && __has_include("../../Scenarios/ExamCases/one-refusal.hcl") \
      && __has_include("../../Scenarios/ExamCases/lost-token.hcl") \
      && __has_include("../../Scenarios/ExamCases/refused.hcl") \
      && __has_include("../../Scenarios/ExamCases/agent-restarts.hcl") \
      && __has_include("../../Scenarios/ExamCases/frozen.hcl") \
      && __has_include("../../Scenarios/ExamCases/slow.hcl") \
      && __has_include("../../Scenarios/ExamCases/cut-answers.hcl") \
      && __has_include("../../Scenarios/ExamCases/index-back.hcl") \
      && __has_include("../../Scenarios/ExamCases/starts-empty.hcl") \
      && __has_include("../../Scenarios/ExamCases/empty-list.hcl") \
      && __has_include("../../Scenarios/ExamCases/one-service.hcl") \
      && __has_include("../../Scenarios/ExamCases/lost-session.hcl") \
      && __has_include("../../Scenarios/ExamCases/forgotten.hcl") \
      && __has_include("../../Scenarios/ExamCases/dns-silence.hcl") \
      && __has_include("../../Scenarios/ExamCases/dns-unknown.hcl") \
      && __has_include("../../Scenarios/ExamCases/dns-cut.hcl") \
      && __has_include("../../Scenarios/ExamCases/gone.hcl") \
      && __has_include("../../Scenarios/ExamCases/late-agent.hcl") \
      && __has_include("../../Scenarios/ExamCases/dead-instance.hcl") \
      && __has_include("../../Scenarios/ExamCases/returned-instance.hcl") \
      && __has_include("../../Scenarios/ExamCases/silent-instance.hcl") \
      && __has_include("../../Scenarios/ExamCases/refusing-instance.hcl") \
      && __has_include("../../Scenarios/ExamCases/deployment.hcl") \
      && __has_include("../../Scenarios/Clients/consul-template.hcl") \
      && __has_include("../../Scenarios/Clients/envoy.hcl") \
      && __has_include("../../Scenarios/Clients/go-lock.hcl") \
      && __has_include("../../Scenarios/Clients/go-watch.hcl") \
      && __has_include("../../Scenarios/Clients/haproxy.hcl") \
      && __has_include("../../Scenarios/Clients/patroni.hcl") \
      && __has_include("../../Scenarios/Clients/prometheus.hcl") \
      && __has_include("../../Scenarios/Clients/traefik.hcl") \
      && __has_include("../../Scenarios/Clients/traefik-kv.hcl") \
      && __has_include("../../Scenarios/Clients/traefik-watch.hcl"))
#error "a file is missing"
#endif

#if defined(__APPLE__)
#define DATA ".const_data\n"
#define SYMBOL(name) "_" #name
#else
#define DATA ".section .rodata\n"
#define SYMBOL(name) #name
#endif

#define INCLUDE(symbol, file) BYTES(symbol, "FakeConsul/Shell/WebUI/" file)
#define BYTES(symbol, file) \
    extern const unsigned char cfiles_##symbol[], cfiles_##symbol##_end[]; \
    __asm__(DATA ".globl " SYMBOL(cfiles_##symbol) "\n" SYMBOL(cfiles_##symbol) ":\n" \
            ".incbin \"../../" file "\"\n" \
            ".globl " SYMBOL(cfiles_##symbol##_end) "\n" SYMBOL(cfiles_##symbol##_end) ":\n.byte 0\n.text\n");
#define ENTRY(symbol, file) {file, cfiles_##symbol, cfiles_##symbol##_end},

#define FILES(EACH) \
    EACH(access_js, "access.js") \
    EACH(agents_js, "agents.js") \
    EACH(alerts_html, "alerts.html") \
    EACH(base_css, "base.css") \
    EACH(catalog_css, "catalog.css") \
    EACH(catalog_js, "catalog.js") \
    EACH(clock_js, "clock.js") \
    EACH(consul_js, "consul.js") \
    EACH(controls_js, "controls.js") \
    EACH(snippets_js, "snippets.js") \
    EACH(dom_js, "dom.js") \
    EACH(drawing_js, "drawing.js") \
    EACH(exam_html, "exam.html") \
    EACH(format_js, "format.js") \
    EACH(frame_html, "frame.html") \
    EACH(index_html, "index.html") \
    EACH(instances_js, "instances.js") \
    EACH(keys_js, "keys.js") \
    EACH(lanes_js, "lanes.js") \
    EACH(map_js, "map.js") \
    EACH(openapi_json, "openapi.json") \
    EACH(main_css, "main.css") \
    EACH(main_js, "main.js") \
    EACH(parts_js, "parts.js") \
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
    EACH(client_fields_txt, "client-fields.txt") \
    EACH(exporter_metrics_txt, "exporter-metrics.txt") \
    EACH(rfc_networks_txt, "rfc-networks.txt") \
    EACH(rpc_methods_txt, "rpc-methods.txt") \
    EACH(rpc_names_txt, "rpc-names.txt")
#define INCLUDE_TABLE(symbol, file) BYTES(symbol, "FakeConsul/Tables/" file)

/* What only the command line needs. */
#define COMMAND_FILES(EACH) \
    EACH(commands_txt, "commands.txt") \
    EACH(client_types_json, "client-types.json") \
    EACH(snapshot_requests_json, "snapshot-requests.json")
#define INCLUDE_COMMAND_FILE(symbol, file) BYTES(symbol, "fake-consul/" file)

/* Built-in scenarios, the situations of exams in the order of reports, and known clients. */
#define SCENARIO_FILES(EACH) \
    EACH(agent_restart_hcl, "Library/agent-restart.hcl") \
    EACH(anti_entropy_hcl, "Library/anti-entropy.hcl") \
    EACH(busy_loop_hcl, "Library/busy-loop.hcl") \
    EACH(careful_deployment_hcl, "Library/careful-deployment.hcl") \
    EACH(careless_deployment_hcl, "Library/careless-deployment.hcl") \
    EACH(clock_skew_hcl, "Library/clock-skew.hcl") \
    EACH(deregister_critical_hcl, "Library/deregister-critical.hcl") \
    EACH(dns_during_election_hcl, "Library/dns-during-election.hcl") \
    EACH(eager_check_hcl, "Library/eager-check.hcl") \
    EACH(flapping_service_hcl, "Library/flapping-service.hcl") \
    EACH(forgetful_agent_hcl, "Library/forgetful-agent.hcl") \
    EACH(full_disk_hcl, "Library/full-disk.hcl") \
    EACH(gossip_storm_hcl, "Library/gossip-storm.hcl") \
    EACH(graceful_restart_hcl, "Library/graceful-restart.hcl") \
    EACH(gray_server_hcl, "Library/gray-server.hcl") \
    EACH(instances_vanish_hcl, "Library/instances-vanish.hcl") \
    EACH(isolated_leader_hcl, "Library/isolated-leader.hcl") \
    EACH(lagging_follower_hcl, "Library/lagging-follower.hcl") \
    EACH(large_cluster_hcl, "Library/large-cluster.hcl") \
    EACH(leader_flapping_hcl, "Library/leader-flapping.hcl") \
    EACH(leader_loss_hcl, "Library/leader-loss.hcl") \
    EACH(lock_holder_dies_hcl, "Library/lock-holder-dies.hcl") \
    EACH(lost_datacenter_link_hcl, "Library/lost-datacenter-link.hcl") \
    EACH(mass_registration_hcl, "Library/mass-registration.hcl") \
    EACH(mass_restart_hcl, "Library/mass-restart.hcl") \
    EACH(one_way_partition_hcl, "Library/one-way-partition.hcl") \
    EACH(power_loss_hcl, "Library/power-loss.hcl") \
    EACH(quorum_loss_hcl, "Library/quorum-loss.hcl") \
    EACH(quorum_recovery_hcl, "Library/quorum-recovery.hcl") \
    EACH(rate_limited_hcl, "Library/rate-limited.hcl") \
    EACH(replaced_machine_hcl, "Library/replaced-machine.hcl") \
    EACH(rollback_hcl, "Library/rollback.hcl") \
    EACH(rollback_without_data_hcl, "Library/rollback-without-data.hcl") \
    EACH(rolling_restart_hcl, "Library/rolling-restart.hcl") \
    EACH(session_expiry_storm_hcl, "Library/session-expiry-storm.hcl") \
    EACH(slow_catalog_hcl, "Library/slow-catalog.hcl") \
    EACH(slow_deployment_hcl, "Library/slow-deployment.hcl") \
    EACH(slow_disk_hcl, "Library/slow-disk.hcl") \
    EACH(snapshot_restore_hcl, "Library/snapshot-restore.hcl") \
    EACH(split_brain_hcl, "Library/split-brain.hcl") \
    EACH(thundering_herd_hcl, "Library/thundering-herd.hcl") \
    EACH(token_revoked_hcl, "Library/token-revoked.hcl") \
    EACH(upgrade_hcl, "Library/upgrade.hcl") \
    EACH(upgrade_in_a_hurry_hcl, "Library/upgrade-in-a-hurry.hcl") \
    EACH(upgrade_leader_first_hcl, "Library/upgrade-leader-first.hcl") \
    EACH(peace_hcl, "ExamCases/peace.hcl") \
    EACH(no_leader_hcl, "ExamCases/no-leader.hcl") \
    EACH(lost_quorum_hcl, "ExamCases/lost-quorum.hcl") \
    EACH(rate_limit_hcl, "ExamCases/rate-limit.hcl") \
    EACH(one_refusal_hcl, "ExamCases/one-refusal.hcl") \
    EACH(lost_token_hcl, "ExamCases/lost-token.hcl") \
    EACH(refused_hcl, "ExamCases/refused.hcl") \
    EACH(agent_restarts_hcl, "ExamCases/agent-restarts.hcl") \
    EACH(frozen_hcl, "ExamCases/frozen.hcl") \
    EACH(slow_hcl, "ExamCases/slow.hcl") \
    EACH(cut_answers_hcl, "ExamCases/cut-answers.hcl") \
    EACH(index_back_hcl, "ExamCases/index-back.hcl") \
    EACH(starts_empty_hcl, "ExamCases/starts-empty.hcl") \
    EACH(empty_list_hcl, "ExamCases/empty-list.hcl") \
    EACH(one_service_hcl, "ExamCases/one-service.hcl") \
    EACH(lost_session_hcl, "ExamCases/lost-session.hcl") \
    EACH(forgotten_hcl, "ExamCases/forgotten.hcl") \
    EACH(dns_silence_hcl, "ExamCases/dns-silence.hcl") \
    EACH(dns_unknown_hcl, "ExamCases/dns-unknown.hcl") \
    EACH(dns_cut_hcl, "ExamCases/dns-cut.hcl") \
    EACH(gone_hcl, "ExamCases/gone.hcl") \
    EACH(late_agent_hcl, "ExamCases/late-agent.hcl") \
    EACH(dead_instance_hcl, "ExamCases/dead-instance.hcl") \
    EACH(returned_instance_hcl, "ExamCases/returned-instance.hcl") \
    EACH(silent_instance_hcl, "ExamCases/silent-instance.hcl") \
    EACH(refusing_instance_hcl, "ExamCases/refusing-instance.hcl") \
    EACH(deployment_hcl, "ExamCases/deployment.hcl") \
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
#define INCLUDE_SCENARIO_FILE(symbol, file) BYTES(symbol, "Scenarios/" file)

FILES(INCLUDE)
COMMAND_FILES(INCLUDE_COMMAND_FILE)
SCENARIO_FILES(INCLUDE_SCENARIO_FILE)
TABLE_FILES(INCLUDE_TABLE)
BYTES(changes_txt, "FakeConsul/Tables/changes.txt")
BYTES(failures_json, "FakeConsul/World/Failures/failures.json")
BYTES(config_entries_txt, "FakeConsul/Tables/config-entries.txt")
BYTES(rules_hcl, "Scenarios/Exam/rules.hcl")
BYTES(metrics_json, "FakeConsul/Tables/metrics.json")

const struct cfiles_file *cfiles_files(void) {
    static const struct cfiles_file files[] = {
        FILES(ENTRY) COMMAND_FILES(ENTRY) SCENARIO_FILES(ENTRY) TABLE_FILES(ENTRY)
        ENTRY(changes_txt, "changes.txt")
        ENTRY(failures_json, "failures.json")
        ENTRY(config_entries_txt, "config-entries.txt")
        ENTRY(rules_hcl, "rules.hcl")
        ENTRY(metrics_json, "metrics.json")
        {0, 0, 0}};
    return files;
}
