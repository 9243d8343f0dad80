// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// A line on standard error that is redrawn in place. It shows nothing unless the terminal can move its cursor.
struct StatusLine {
    let isShown = Terminal.understandsEscapes(STDERR_FILENO)
    private var last = ""

    private static let eraseLineAbove = "\u{1b}[1A\u{1b}[K"

    /// The maximum length of the text. The last column stays empty, because some terminals wrap when it is written.
    var width: Int {
        var size = winsize()
        let isKnown = ioctl(STDERR_FILENO, UInt(TIOCGWINSZ), &size) == 0 && size.ws_col > 0
        return (isKnown ? Int(size.ws_col) : 80) - 1
    }

    mutating func show(_ text: String) {
        guard isShown, text != last else { return }

        Terminal.printError((last.isEmpty ? "" : Self.eraseLineAbove) + text.prefix(width))
        last = text
    }

    mutating func clear() {
        if !last.isEmpty {
            Terminal.printError(Self.eraseLineAbove + "\u{1b}[1A")
        }
        last = ""
    }
}
