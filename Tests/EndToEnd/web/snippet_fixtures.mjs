// SPDX-License-Identifier: MIT
// Runs snippets against the fixtures of Python and Go. Each program starts the same paused cluster,
// and prints its control address. It then runs the snippet whose number it reads, and prints a line.
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";

const hcl = JSON.stringify('node_meta { rack = "r2" }');

async function start(command, args, variables) {
  const child = spawn(command, args, {
    env: { ...process.env, ...variables },
    stdio: ["pipe", "pipe", "inherit"],
  });
  const closed = once(child, "close");
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();

  async function read() {
    for (;;) {
      const { value, done } = await lines.next();
      if (done) {
        throw new Error(`${command} has exited`);
      }
      if (value.startsWith("ready ")) {
        return value.slice("ready ".length);
      }
      console.error(value);
    }
  }

  return {
    address: await read(),
    run(index) {
      child.stdin.write(`${index}\n`);
      return read();
    },
    stop() {
      child.stdin.end();
      return closed;
    },
  };
}

export function startPython({ root, folder, binary }, snippets) {
  const file = join(folder, "run_snippets.py");
  writeFileSync(
    file,
    `import sys
import fake_consul

snippets = [
${snippets.map((snippet) => `    lambda: ${snippet},`).join("\n")}
]
with fake_consul.start(
    servers=3, clients=2, instances={"web": 3}, seed=1, paused=True, hcl=${hcl}, allow_inconclusive=True
) as consul_cluster:
    print("ready", consul_cluster.environment["CONSUL_SIM_ADDR"], flush=True)
    for line in sys.stdin:
        snippets[int(line)]()
        print("ready again", flush=True)
`,
  );

  return start("python3", ["-B", file], {
    PYTHONPATH: join(root, "Integrations/python/src"),
    FAKE_CONSUL_BINARY: binary,
  });
}

export function startGo({ root, folder, binary }, snippets) {
  const module = JSON.stringify(join(root, "Integrations/go"));
  writeFileSync(
    join(folder, "go.mod"),
    `module snippets\ngo 1.25\nrequire fakeconsul v0.0.0\nreplace fakeconsul => ${module}\n`,
  );
  writeFileSync(
    join(folder, "snippets_test.go"),
    `package snippets

import ("fakeconsul"; "fmt"; "strings"; "testing"; "time")

func Test(t *testing.T) {
	cluster := fakeconsul.Start(t, fakeconsul.Config{
		Servers: 3, Clients: 2, Instances: map[string]int{"web": 3}, Seed: 1, Args: []string{"-sim-paused"},
		HCL: ${hcl}, AllowInconclusive: true,
	})
	snippets := []func(){
${snippets.map((snippet) => `\t\tfunc() { ${snippet} },`).join("\n")}
	}
	for _, variable := range cluster.Env {
		if address, ok := strings.CutPrefix(variable, "CONSUL_SIM_ADDR="); ok {
			fmt.Println("ready", address)
		}
	}
	for index := 0; ; fmt.Println("ready again") {
		if _, err := fmt.Scanln(&index); err != nil {
			return
		}
		snippets[index]()
	}
}
`,
  );

  execFileSync("go", ["test", "-c", "-o", "snippets.test"], { cwd: folder, stdio: "inherit" });
  return start(join(folder, "snippets.test"), [], { FAKE_CONSUL_BINARY: binary });
}
