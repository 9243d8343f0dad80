// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// Kills the processes and removes the files that this process leaves behind, also after SIGKILL or a crash.
///
/// A shell does that when its pipe from us closes. It starts with the first item. It is not our child, and has its own
/// process group and no mention of fake-consul, so that the usual ways of killing us miss it.
package enum ExitCleanup {
    package enum Item: Hashable, Sendable {
        /// A process, or a process group as a negative number.
        case process(pid_t)
        /// All processes that have this number in their environment or their resource limits. Only Linux lists them.
        case marked(UInt)
        /// The absolute path of a file or a folder.
        case path(String)
    }

    private struct State {
        var hasStarted = false
        /// The pipe to the shell; nil if that doesn't work.
        var writer: Int32?
        /// The number under which the shell keeps each item.
        var slots: [Item: Int] = [:]
        var freeSlots: [Int] = []
    }

    private static let state: Locked<State> = Locked(State())
    /// A shell that doesn't read for this long has been killed.
    private static let maxWriteMilliseconds: Int32 = 10_000

    /// Each line of its input has a slot, and the slot's new item, if any.
    private static let script: String = #"""
        process() { kill -9 "$1"; }
        marked() {
            killed=
            while found=$(grep -lF -e "$1" /proc/[0-9]*/environ /proc/[0-9]*/limits); [ "$found" != "$killed" ]; do
                for file in $found; do id=${file#/proc/}; kill -9 "${id%/*}"; done
                killed=$found
            done
        }
        path() {
            name=$(printf '%b.' "$1"); name=${name%.}
            rm -rf "$name" || { find "$name" -type d -exec chmod u+rwx {} \; ; rm -rf "$name"; }
        }
        each() {
            slot=0
            while [ $slot -lt $count ]; do
                eval "item=\$item_$slot"
                [ "${item%% *}" != "$1" ] || "$1" "${item#* }"
                slot=$((slot + 1))
            done
        }

        exec 3<&0 > /dev/null 2>&1
        trap '' HUP INT QUIT TERM
        cd /
        # An inherited limit on file locks may be a mark. The option depends on the shell.
        ulimit -x unlimited || ulimit -w unlimited
        {
            count=0
            while read -r slot item <&3; do
                eval "item_$slot=\$item"
                [ "$slot" -lt $count ] || count=$((slot + 1))
            done
            each process; each marked; each path
        } &
        """#

    package static func add(_ item: Item) {
        state { state in
            if !exchange(&state.hasStarted, with: true) {
                state.writer = start()
            }
            guard state.slots[item] == nil else { return }

            let slot = state.freeSlots.popLast() ?? state.slots.count
            state.slots[item] = slot
            send("\(slot) \(text(of: item))", in: &state)
        }
    }

    /// Call it when the item is gone, or may stay.
    package static func forget(_ item: Item) {
        state { state in
            guard let slot = state.slots.removeValue(forKey: item) else { return }

            state.freeSlots.append(slot)
            send("\(slot)", in: &state)
        }
    }

    private static func text(of item: Item) -> String {
        switch item {
        case .process(let id): "process \(id)"
        case .marked(let number): "marked \(number)"
        case .path(let path): "path " + path.utf8.map { "\\0" + String($0, radix: 8) }.joined()
        }
    }

    /// Returns the pipe to a new shell. We keep its other end open too, so that a write never raises SIGPIPE.
    private static func start() -> Int32? {
        var ends: [Int32] = [-1, -1]
        guard Platform.pipe(&ends) == 0 else { return nil }

        let path = "PATH=/usr/bin:/bin" + (Environment["PATH"].map { ":" + $0 } ?? "")
        let command = ["/bin/sh", "-c", script]
        guard
            let shell = try? ChildProcess(inForeground: command, environment: [path], input: ends[0], hasOwnGroup: true)
        else {
            ends.forEach(closeDescriptor)
            return nil
        }

        while waitpid(shell.id, nil, 0) < 0, errno == EINTR {}
        _ = fcntl(ends[1], F_SETFL, O_NONBLOCK)
        return ends[1]
    }

    private static func send(_ line: String, in state: inout State) {
        var bytes = Array((line + "\n").utf8)[...]
        while !bytes.isEmpty, let writer = state.writer {
            let count = bytes.withUnsafeBytes { write(writer, $0.baseAddress, $0.count) }
            bytes = bytes.dropFirst(max(0, count))

            var room = pollfd(fd: writer, events: Int16(POLLOUT), revents: 0)
            if count < 0, poll(&room, 1, maxWriteMilliseconds) == 0 || room.revents & Int16(POLLNVAL) != 0 {
                // Closing the pipe would start the cleanup.
                state.writer = nil
            }
        }
    }
}
