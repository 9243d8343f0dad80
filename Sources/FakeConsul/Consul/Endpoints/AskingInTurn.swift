// SPDX-License-Identifier: MIT

extension Array {
    /// Calls `ask` for one element after the other. It calls `next` when it has an answer, with true to leave out the
    /// rest. Answers may come at once.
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

                // If the answer came at once, the loop continues. This avoids a recursive call.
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
