// SPDX-License-Identifier: MIT

extension Array {
    /// Calls `body` for each element in sequence, then `finish`. `body` calls `next` when it is done, synchronously or
    /// later, and passes true to skip the remaining elements.
    func inTurn(
        _ ask: @escaping (Element, _ next: @escaping (_ isLast: Bool) -> Void) -> Void,
        then finish: @escaping () -> Void
    ) {
        func proceed(_ rest: ArraySlice<Element>) {
            var rest = rest
            while let element = rest.popFirst() {
                let others = rest
                var isAnswered = false
                var isWaiting = false
                ask(element) { isLast in
                    if isLast {
                        return finish()
                    }

                    isAnswered = true
                    if isWaiting {
                        proceed(others)
                    }
                }

                // If `next` was called synchronously, the loop continues. This avoids recursion.
                isWaiting = true
                if !isAnswered {
                    return
                }
            }

            finish()
        }

        proceed(self[...])
    }
}
