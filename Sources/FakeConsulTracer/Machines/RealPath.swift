// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import FakeConsul
import FakeConsulLibC

/// An absolute path without links, which need not exist. It keeps its bytes, which need not be UTF-8.
struct RealPath {
    private var names: [ArraySlice<UInt8>] = []

    private static let slash: UInt8 = UInt8(ascii: "/")
    private static let maxLinks: Int = 40

    private init() {}

    /// Resolves a path as Linux does for another thread, whose `/proc/self` and `/dev/stdout` differ from ours.
    ///
    /// - Parameters:
    ///   - start: the link in the thread's folder in `/proc` at which a relative path starts, such as `cwd` or `fd/3`.
    ///   - followsLink: false to stop at a link that is the last name.
    /// - Returns: nil if it leads to something without a path, such as a pipe.
    init?(_ path: [UInt8], from start: String, of thread: pid_t, followsLink: Bool) throws(SystemError) {
        var root = RealPath()
        root.names = Self.names(in: Array((Files.target(ofLink: "/proc/\(thread)/root") ?? "/").utf8))
        let prefix = path.first == Self.slash ? "root" : start
        // The next name is last.
        var pending = Array(Self.names(in: Array("/proc/\(thread)/\(prefix)/".utf8) + path).reversed())
        // A path that ends with a slash or a dot follows the link before that.
        let end = path.split(separator: Self.slash, omittingEmptySubsequences: false).last ?? []
        let followsLast = followsLink || end.isEmpty || end.elementsEqual(".".utf8)
        var linkCount = 0

        while let name = pending.popLast() {
            if name.elementsEqual("..".utf8) {
                names.removeLast(names == root.names || names.isEmpty ? 0 : 1)
                continue
            }

            let isInProc = names.first?.elementsEqual("proc".utf8) == true
            let isOwn = name.elementsEqual("self".utf8) || name.elementsEqual("thread-self".utf8)
            names.append(isInProc && names.count == 1 && isOwn ? ArraySlice(String(thread).utf8) : name)
            guard followsLast || !pending.isEmpty, let target = linkTarget else { continue }

            linkCount += 1
            guard linkCount <= Self.maxLinks else { throw SystemError(ELOOP) }
            if isInProc, target.first != Self.slash || target.starts(with: "/memfd:".utf8) {
                return nil
            }

            names.removeLast()
            if target.first == Self.slash {
                // The links in `/proc` have our own view of the files.
                names = isInProc ? [] : root.names
            }
            pending += Self.names(in: target).reversed()
        }
    }

    private static func names(in path: [UInt8]) -> [ArraySlice<UInt8>] {
        path.split(separator: slash).filter { !$0.elementsEqual(".".utf8) }
    }

    var bytes: [UInt8] { [Self.slash] + Array(names.joined(separator: [Self.slash])) }
    var text: String { String(decoding: bytes, as: UTF8.self) }

    var folder: RealPath {
        var folder = self
        _ = folder.names.popLast()
        return folder
    }

    /// Nil if there is no such file.
    var status: stat? {
        var status = stat()
        return lstat(cString, &status) == 0 ? status : nil
    }

    private var cString: [CChar] { bytes.map { CChar(bitPattern: $0) } + [0] }

    private var linkTarget: [UInt8]? {
        var buffer = [CChar](repeating: 0, count: Int(PATH_MAX))
        let count = readlink(cString, &buffer, Int(PATH_MAX))
        return count < 0 ? nil : buffer.prefix(count).map { UInt8(bitPattern: $0) }
    }
}
#endif
