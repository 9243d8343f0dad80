// SPDX-License-Identifier: MIT

extension Array {
    /// Calls `body` for each element in sequence, then `finish`. `body` calls `next` when it is done, synchronously or
    /// later, and passes true to skip the remaining elements.
    func forEachSequentially(
        _ body: @escaping (Element, _ next: @escaping (_ isLast: Bool) -> Void) -> Void,
        then finish: @escaping () -> Void
    ) {
        func proceed(_ rest: ArraySlice<Element>) {
            var rest = rest
            while let element = rest.popFirst() {
                let others = rest
                var isCompleted = false
                var isWaiting = false
                body(element) { isLast in
                    if isLast {
                        return finish()
                    }

                    isCompleted = true
                    if isWaiting {
                        proceed(others)
                    }
                }

                // If `next` was called synchronously, the loop continues. This avoids recursion.
                isWaiting = true
                if !isCompleted {
                    return
                }
            }

            finish()
        }

        proceed(self[...])
    }
}
