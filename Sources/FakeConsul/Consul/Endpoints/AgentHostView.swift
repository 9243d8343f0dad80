// SPDX-License-Identifier: MIT

/// The response to `/v1/agent/host`: an agent's simulated machine, with the field names of gopsutil 3.22.9 on Linux.
///
/// All machines report the same hardware, so that runs are reproducible. They differ only in name and ID.
struct AgentHostView: JSONWritable {
    let identity: AgentIdentity
    let bootedAt: Instant
    let now: Instant

    func write(to json: inout JSONWriter) {
        json.members([
            "Memory": memory,
            "CPU": [processor],
            "Host": host,
            "Disk": disk,
            "CollectionTime": now.nanoseconds,
            "Errors": JSONValue.null,
        ])
    }

    /// All sizes are in bytes.
    private var memory: JSONMembers {
        let used = Hardware.usedMemory
        let available = Hardware.memory - used
        return [
            "total": Hardware.memory,
            "available": available,
            "used": used,
            "usedPercent": Hardware.percent(used, of: Hardware.memory),
            "free": Hardware.freeMemory,
            "active": used,
            "inactive": Hardware.buffers + Hardware.cached,
            "wired": 0,
            "laundry": 0,
            "buffers": Hardware.buffers,
            "cached": Hardware.cached,
            "writeBack": 0,
            "dirty": 0,
            "writeBackTmp": 0,
            "shared": 0,
            "slab": 0,
            "sreclaimable": 0,
            "sunreclaim": 0,
            "pageTables": 0,
            "swapCached": 0,
            "commitLimit": 0,
            "committedAS": 0,
            "highTotal": 0,
            "highFree": 0,
            "lowTotal": 0,
            "lowFree": 0,
            "swapTotal": 0,
            "swapFree": 0,
            "mapped": 0,
            "vmallocTotal": 0,
            "vmallocUsed": 0,
            "vmallocChunk": 0,
            "hugePagesTotal": 0,
            "hugePagesFree": 0,
            "hugePagesRsvd": 0,
            "hugePagesSurp": 0,
            "hugePageSize": 2_097_152,
        ]
    }

    private var processor: JSONMembers {
        [
            "cpu": 0,
            "vendorId": "FakeConsul",
            "family": "6",
            "model": "1",
            "stepping": 0,
            "physicalId": "0",
            "coreId": "0",
            "cores": 1,
            "modelName": "Simulated CPU",
            "mhz": 2000,
            "cacheSize": 1024,
            "flags": [String](),
            "microcode": "0x1",
        ]
    }

    private var host: JSONMembers {
        [
            "hostname": identity.nodeName,
            "uptime": (now - bootedAt).nanoseconds / 1_000_000_000,
            "bootTime": bootedAt.nanoseconds / 1_000_000_000,
            "procs": 2,
            "os": "linux",
            "platform": "debian",
            "platformFamily": "debian",
            "platformVersion": "12.0",
            "kernelVersion": "6.1.0",
            "kernelArch": "x86_64",
            "virtualizationSystem": "",
            "virtualizationRole": "guest",
            "hostId": identity.nodeID,
        ]
    }

    /// All sizes are in bytes.
    private var disk: JSONMembers {
        [
            "path": "/",
            "fstype": "ext2/ext3",
            "total": Hardware.disk,
            "free": Hardware.disk - Hardware.usedDisk,
            "used": Hardware.usedDisk,
            "usedPercent": Hardware.percent(Hardware.usedDisk, of: Hardware.disk),
            "inodesTotal": Hardware.files,
            "inodesUsed": Hardware.usedFiles,
            "inodesFree": Hardware.files - Hardware.usedFiles,
            "inodesUsedPercent": Hardware.percent(Hardware.usedFiles, of: Hardware.files),
        ]
    }

    private typealias Hardware = SimulatedHardware
}
