// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import CFakeConsulTracer
import FakeConsul
import FakeConsulLibC

/// The interface `eth0` in a machine's network namespace.
///
/// It carries no packets, because the tracer simulates all sockets. It only tells programs their machine's address.
final class NetworkInterface {
    /// Nil if the kernel can't create the interface.
    private(set) var index: Int32?

    /// A socket on the machine's network.
    private let descriptor: Int32
    private var address: String?

    static let loopbackIndex: Int32 = 1
    private static let name = "eth0"
    private static let netmask = "255.255.0.0"

    /// - Parameter parent: the namespace that gets the other end of the link.
    init(in namespace: Namespace, linkedTo parent: Namespace) throws(IOError) {
        // The kernel would configure a link-local address in real time.
        try? namespace.write("1", to: "/proc/sys/net/ipv6/conf/default/disable_ipv6")
        try Self.addLink(from: parent, to: namespace)
        descriptor = try namespace.openSocket(AF_INET, Int32(SOCK_DGRAM.rawValue))
        configure("lo", SIOCSIFFLAGS, [UInt8](contentOf: IFF_UP))
        configure(Self.name, SIOCSIFFLAGS, [UInt8](contentOf: IFF_UP | IFF_MULTICAST))
        index = number(SIOCGIFINDEX)

        // A thread of the kernel sets this flag a moment later. Java ignores an interface without it.
        for _ in 0..<10_000 where index != nil {
            guard (number(SIOCGIFFLAGS) ?? 0) & Int32(IFF_RUNNING) == 0 else { break }
            usleep(100)
        }
    }

    /// Creates a pair of `veth` interfaces, as a container runtime does. See rtnetlink(7).
    private static func addLink(from parent: Namespace, to namespace: Namespace) throws(IOError) {
        func attribute(_ type: UInt16, _ value: [UInt8]) -> [UInt8] {
            let padding = [UInt8](repeating: 0, count: -value.count & 3)
            return [UInt8](contentOf: (UInt16(4 + value.count), type)) + value + padding
        }
        func link(flags: Int) -> [UInt8] {
            [UInt8](contentOf: (0, Int32(flags), Int32(flags)))
        }

        let (name, linkInfo, namespaceOfProcess): (UInt16, UInt16, UInt16) = (3, 18, 19)
        let (kind, data, peer): (UInt16, UInt16, UInt16) = (1, 2, 1)
        var ownEnd = link(flags: 0) + attribute(name, Self.name.utf8 + [0])
        ownEnd += attribute(namespaceOfProcess, [UInt8](contentOf: namespace.process))
        let info = attribute(kind, Array("veth".utf8)) + attribute(data, attribute(peer, ownEnd))
        let body = link(flags: IFF_UP) + attribute(linkInfo, info)
        let (newLink, requestToCreate): (UInt16, UInt16) = (16, 0x401)
        let message = [UInt8](contentOf: (UInt32(16 + body.count), newLink, requestToCreate, 0)) + body

        let descriptor = try parent.openSocket(AF_NETLINK, Int32(SOCK_RAW.rawValue))
        defer { closeDescriptor(descriptor) }
        try Files.write(descriptor, message, "netlink")
    }

    deinit {
        closeDescriptor(descriptor)
    }

    /// Gives the interface an IPv4 address, and a default route through the last host of its network.
    func setAddress(_ host: String) {
        guard exchange(&address, with: host) != host, let own = Self.encode(host) else { return }

        let ethernet: [UInt8] = [1, 0, 0x02, 0]
        configure(Self.name, SIOCSIFHWADDR, ethernet + own[4..<8])
        configure(Self.name, SIOCSIFADDR, own)
        configure(Self.name, SIOCSIFNETMASK, Self.encode(Self.netmask) ?? [])

        var gateway = own
        gateway[6..<8] = [255, 254]
        var route = rtentry()
        route.rt_dst.sa_family = sa_family_t(AF_INET)
        route.rt_gateway = gateway.withUnsafeBytes { $0.loadUnaligned(as: sockaddr.self) }
        route.rt_flags = UInt16(RTF_UP | RTF_GATEWAY)
        var request = [UInt8](contentOf: route)
        _ = control(SIOCADDRT, &request)
    }

    private static func encode(_ host: String) -> [UInt8]? {
        SocketAddress(ip: host, port: 0).flatMap { $0.family == AF_INET ? $0.bytes : nil }
    }

    private func number(_ operation: Int32) -> Int32? {
        configure(Self.name, operation, [])?.withUnsafeBytes { $0.loadUnaligned(as: Int32.self) }
    }

    /// Makes a request with an `ifreq`. Returns the value in the response; nil if the request has failed.
    @discardableResult
    private func configure(_ name: String, _ operation: Int32, _ value: [UInt8]) -> [UInt8]? {
        var request = [UInt8](repeating: 0, count: MemoryLayout<ifreq>.size)
        request.replaceSubrange(0..<name.utf8.count, with: name.utf8)
        request.replaceSubrange(Int(IFNAMSIZ)..<Int(IFNAMSIZ) + value.count, with: value)
        return control(operation, &request) < 0 ? nil : Array(request.dropFirst(Int(IFNAMSIZ)))
    }

    /// Calls `ioctl` for the machine's network. Errors are negative.
    func control(_ operation: Int32, _ request: inout [UInt8]) -> Int {
        Self.control(descriptor, operation, &request)
    }

    /// Calls `ioctl` for the real network, which the machines have where the system forbids namespaces.
    static func askComputer(_ operation: Int32, _ request: inout [UInt8]) -> Int {
        let descriptor = socket(AF_INET, Int32(SOCK_DGRAM.rawValue) | O_CLOEXEC, 0)
        defer { closeDescriptor(descriptor) }
        return control(descriptor, operation, &request)
    }

    private static func control(_ descriptor: Int32, _ operation: Int32, _ request: inout [UInt8]) -> Int {
        request.withUnsafeMutableBytes {
            systemCall(SYS_ioctl, Int(descriptor), Int(operation), Int(bitPattern: $0.baseAddress))
        }
    }
}
#endif
