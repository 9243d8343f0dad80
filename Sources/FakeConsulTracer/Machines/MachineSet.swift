// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import CFakeConsulTracer
import FakeConsul
import FakeConsulLibC
import Scenarios

/// The machines of one run. It boots them on demand, and applies the faults that hit a whole machine.
final class MachineSet: MachineDisks {
    /// Nil if all machines share the user's disk.
    private(set) var storage: Storage?
    /// It protects that disk; nil if there is a `storage`.
    private(set) var readOnlyDisk: ReadOnlyDisk?
    /// The reason why there is no `storage`.
    private(set) var lackOfNamespaces: String?
    /// The real paths of the folders that all machines share with the user.
    private(set) var sharedFolders: [String] = []
    private(set) var all: [Machine] = []
    /// The time at which the machines have booted before the run.
    let firstBoot: Instant

    var isBuildingImage = false {
        didSet { tracer.mayBeBusy = true }
    }

    private unowned let tracer: Tracer
    private let userDisk = UserDisk()
    /// The `TMPDIR`s that are on the user's disk.
    private var temporaryFolders: [String] = []
    private var byAgent: [Int: Machine] = [:]
    /// The machine of the setup's commands, whose disk all others start from.
    private var image: Machine?
    /// The machine of the later commands that have none of their own.
    private var workstation: Machine?

    private static let initialUptime = Duration.seconds(86_400)
    /// The uptime at which a machine starts its programs after a restart.
    private static let bootTime = Duration.seconds(10)
    private static let maxHosts = 200

    /// The reason why this system can't give a machine its own namespaces; nil if it can.
    private static let systemError: String? = {
        do {
            let storage = try Storage(workingFolders: [])
            var random = SeededRandom(seed: 0)
            let namespace = try storage.makeNamespace(on: storage.makeLayers(), image: nil, sharedFolders: [])
            _ = try Kernel(in: namespace, bootedAt: .simulationStart, now: .simulationStart, random: &random)
            return nil
        } catch {
            return "\(error)"
        }
    }()

    init(for tracer: Tracer) {
        self.tracer = tracer
        firstBoot = tracer.testbed.now - Self.initialUptime
    }

    /// Prepares the storage, or else falls back on the user's disk.
    func open() throws(IOError) {
        tracer.testbed.observeMachineFaults { [weak self] in self?.apply($0, at: $1, isOver: $2) }
        lackOfNamespaces = tracer.settings.usesNamespaces ? Self.systemError : "they are turned off"
        guard lackOfNamespaces == nil else {
            readOnlyDisk = ReadOnlyDisk(usesLandlock: tracer.settings.usesLandlock)
            return
        }

        let folders = [".", tracer.settings.directory, Environment["HOME"] ?? "."]
        storage = try Storage(workingFolders: folders.compactMap(Files.realPath))
    }

    /// Kills the first process of each machine. The tracer must collect the exits before it calls `close`.
    func kill() {
        for machine in all {
            machine.kernel?.namespace?.kill()
        }
        storage?.namespace.kill()
    }

    func close() {
        for machine in all.takeAll() {
            machine.kernel.take()?.shutDown()
        }
        byAgent = [:]
        storage = nil
        readOnlyDisk.take()?.removeSharedMemory()
        userDisk.removeFolders()
    }

    // MARK: Finding a machine

    func machine(for launch: ProgramLaunch) -> Machine {
        if launch.hasMachine {
            return machine(of: launch.agent)
        }

        let known = isBuildingImage ? image : workstation
        let machine = known ?? add(named: isBuildingImage ? "image" : "workstation")
        if isBuildingImage {
            image = machine
        } else {
            workstation = machine
        }
        return machine
    }

    private func machine(of agent: Int) -> Machine {
        let machine = byAgent[agent] ?? add(named: String(agent))
        byAgent[agent] = machine
        return machine
    }

    private func add(named name: String) -> Machine {
        let machine = Machine(random: SeededRandom(seed: tracer.testbed.seed, name: "machine " + name))
        all.append(machine)
        return machine
    }

    // MARK: Booting

    /// Returns false while a program has to wait for the image, or for the restart of its machine.
    func canStart(_ program: TracedProgram) -> Bool {
        guard !isBuildingImage || program.machine === image else { return false }
        return program.machine.pendingRestart == nil || program.launch.role != .program
    }

    /// Returns the kernel for a new program, which may have to boot first.
    ///
    /// - Parameter agent: the agent whose name and address the program gets.
    func kernel(of machine: Machine, at agent: Int) throws(IOError) -> Kernel {
        defer { updateNetwork(of: machine, at: agent) }
        guard let kernel = machine.kernel else { return try boot(machine) }
        return kernel
    }

    private func boot(_ machine: Machine) throws(IOError) -> Kernel {
        var namespace: Namespace?
        if let storage {
            let image = machine === image ? nil : image
            // Linux warns about an overlay whose layer another one still writes to.
            if let image, !tracer.hasProcesses(on: image) {
                shutDown(image)
            }
            if machine.layers == nil {
                machine.generatedTexts = image?.generatedTexts ?? [:]
                machine.birthTimes = [:]
            }

            let layers = if let known = machine.layers { known } else { try storage.makeLayers() }
            machine.layers = layers
            namespace = try storage.makeNamespace(on: layers, image: image?.layers, sharedFolders: sharedFolders)
        }

        let now = tracer.testbed.now
        let boot = machine.hasRestarted ? now - Self.bootTime : firstBoot
        let kernel = try Kernel(in: namespace, bootedAt: boot, now: now, random: &machine.random)
        kernel.clock.setOffset(machine.clockOffset)
        machine.kernel = kernel
        if namespace != nil, kernel.interface?.index == nil {
            tracer.recordNote("the machines have no interface eth0, because this kernel lacks the module veth")
        }
        return kernel
    }

    /// Brings a machine's interface and its files with names up to date. An agent can get a new address.
    func updateNetwork(of machine: Machine, at agent: Int) {
        guard let interface = machine.kernel?.interface else { return }

        interface.setAddress(tracer.simulation.socketNetwork.machine(of: agent).address)
        for path in Machine.generatedFiles {
            _ = generate(path, on: machine, at: agent)
        }
    }

    /// Brings one of `Machine.generatedFiles` up to date. Returns its text if the machine can't have a file of its own.
    func generate(_ path: String, on machine: Machine, at agent: Int) -> String? {
        let text = generatedText(of: path, at: agent)
        if storage != nil, place(of: path) == .disk {
            machine.generate(path, with: text)
        }
        return machine.generatedTexts[path] == nil ? text : nil
    }

    private func generatedText(of path: String, at agent: Int) -> String {
        let network = tracer.simulation.socketNetwork
        let name = network.machine(of: agent).name
        switch path {
        case "/etc/resolv.conf":
            // By default, resolvers search the domain of the host's name. Only a name with a domain gets `search .`,
            // because that line hides DNS errors in Go 1.19.
            return "nameserver 127.0.0.1\n" + (name.contains(".") ? "search .\n" : "")
        case "/etc/hosts":
            // Machine names are listed here, so they resolve even if the local agent is down, as on a real machine.
            let agents = ([agent] + tracer.testbed.agents.indices.prefix(Self.maxHosts)).unique
            let lines = (agents.map(network.machine) + network.declaredHosts).map { "\($0.address) \($0.name)\n" }
            return lines.joined() + Self.realHosts
        default:
            return name + "\n"
        }
    }

    private static let realHosts =
        (try? Files.read("/etc/hosts", limit: 16 << 10)).map { String(decoding: $0, as: UTF8.self) }
        ?? "127.0.0.1 localhost\n"

    // MARK: Faults

    private func apply(_ fault: Fault, at agent: Int, isOver: Bool) {
        switch fault {
        case .crash where !isOver, .leave where !isOver:
            restart(machine(of: agent), .keepingDisk)
        case .crash where !tracer.hasReplicas(on: machine(of: agent)):
            // A probe's command may have booted it while it had no power.
            restart(machine(of: agent), .keepingDisk)
        case .restart(_, let wipesData, _, _, _, _) where !isOver:
            restart(machine(of: agent), wipesData ? .wipingDisk : .keepingDisk)
        case .fillDisk:
            machine(of: agent).fillCount += isOver ? -1 : 1
        case .skewClock(_, let offset, _):
            let machine = machine(of: agent)
            machine.clockOffset += isOver ? .zero - offset : offset
            if let clock = machine.kernel?.clock {
                tracer.moveWallDeadlines(of: clock, by: clock.setOffset(machine.clockOffset))
            }
        default:
            break
        }
    }

    private func restart(_ machine: Machine, _ restart: Machine.Restart) {
        machine.pendingRestart = max(restart, machine.pendingRestart ?? restart)
        tracer.mayBeBusy = true
    }

    /// Shuts down the machines that are to restart, once the cluster has ended their replicas.
    func completeRestarts() throws(IOError) {
        for machine in all where machine.pendingRestart != nil && !tracer.hasReplicas(on: machine) {
            shutDown(machine)
            machine.hasRestarted = true
            let restart = machine.pendingRestart.take()
            if storage == nil, restart == .wipingDisk, machine.hasChangedFiles {
                tracer.record(
                    .keptFiles,
                    "without namespaces, wipe_data has kept the programs' files: permit namespaces"
                )
            }
            guard let storage, let layers = machine.layers else { continue }

            storage.discard(layers.memory)
            if restart == .wipingDisk {
                storage.discard(layers.disk)
                machine.layers = nil
            } else {
                machine.layers?.memory = try storage.makeLayer()
            }
        }
    }

    private func shutDown(_ machine: Machine) {
        guard let kernel = machine.kernel.take() else { return }

        tracer.killProcesses(of: kernel)
        kernel.shutDown()
    }

    // MARK: Files

    func makeFolder() throws -> ProgramFolder {
        if let storage {
            return try storage.makeFolder()
        }

        let folder = try userDisk.makeFolder()
        readOnlyDisk?.permitChanges(in: folder.path)
        temporaryFolders.append(folder.path)
        return folder
    }

    func makeCommonFolder() throws -> ProgramFolder {
        try storage?.makeCommonFolder() ?? userDisk.makeCommonFolder()
    }

    func share(_ folder: String) throws {
        try userDisk.share(folder)
        let path = Files.realPath(of: folder) ?? folder
        guard !MountPlan.systemFolders.contains(where: { $0.isInside(path) }) else {
            throw FakeConsulError("shared_folders: each machine needs its own \(path); name a folder below it")
        }
        sharedFolders.append(path)
        readOnlyDisk?.permitChanges(in: path)
    }

    /// Returns true if a change of the file ends with the run. The path must not be in a shared folder.
    func isOwn(_ path: String) -> Bool {
        storage != nil || temporaryFolders.contains(where: path.isInside)
    }

    func ourPath(of path: String, at agent: Int) -> String? {
        guard storage != nil else { return path }
        guard let kernel = byAgent[agent]?.kernel else { return nil }

        let absolute = path.hasPrefix("/") ? path : Tracer.workingFolder.appending(name: path)
        return kernel.realPath(of: absolute).map(kernel.ourPath)
    }

    /// The place at which a machine keeps a file.
    enum Place {
        /// The machine's disk, or `/run` and `/dev/shm`.
        case disk, memory
        /// A device, a file of the kernel, or a shared folder.
        case other
    }

    /// - Parameter path: an absolute path without links.
    func place(of path: String) -> Place {
        if sharedFolders.contains(where: path.isInside) {
            return .other
        }
        if MountPlan.memoryFolders.contains(where: path.isInside) {
            return .memory
        }

        let isFile = path.hasPrefix("/") && !path.hasPrefix("/memfd:")
        return isFile && !MountPlan.systemFolders.contains(where: path.isInside) ? .disk : .other
    }
}
#endif
