import { showCatalog } from "./catalog.js";
import { add } from "./dom.js";
import { field, put } from "./parts.js";
import { headers } from "./simulation.js";

// Shows the catalog as one agent sees it. Requests go through the control API. Returns a function
// that aborts them.
export function showAgents(section, agents) {
  const select = field(add(section, "div", { class: "tools" }), "As seen by", {}, "select");
  const catalog = add(section, "div");
  agents = agents.filter(({ http }, i) => http || i < 60);
  for (const { name } of agents) {
    put(select, "option", name, { value: name });
  }

  const show = () => {
    const { name, http: address } = agents[select.selectedIndex];
    return showCatalog(catalog, {
      base: `/sim/v1/agents/${name}`,
      address,
      headers,
      prefix: "#catalog/",
    });
  };

  select.onchange = show;
  return show();
}
