// SPDX-License-Identifier: MIT

/// A probability from 0 to 1, as a fraction of whole numbers.
///
/// It avoids floating-point arithmetic, so that the same seed gives the same run on every machine.
///
///     Ratio(1, in: 50)    // 2 %
public struct Ratio: Hashable, Sendable {
    /// The numerator of the fraction.
    package let numerator: UInt64
    /// The denominator of the fraction.
    package let denominator: UInt64

    /// Creates a ratio, clamped to at most 1. A fault or a wire rule is rejected if its denominator is zero.
    public init(_ numerator: UInt64, in denominator: UInt64) {
        self.numerator = min(numerator, denominator)
        self.denominator = denominator
    }

    /// The ratio 0.
    public static let never = Ratio(0, in: 1)
    /// The ratio 1.
    public static let always = Ratio(1, in: 1)

    private static let billion: UInt64 = 1_000_000_000
    package static let formatDescription = "from 0 to 1, as a number or as a string such as \"1/50\""

    /// Parses a fraction such as `1/4`, or a decimal number to nine places. Returns nil for values outside 0 … 1.
    package init?(_ text: String) {
        guard text.utf8.count <= 41 else { return nil }

        let parts = text.split(separator: "/", omittingEmptySubsequences: false)
        if parts.count == 2 {
            guard let dividend = UInt64(parts[0]),
                let divisor = UInt64(parts[1]),
                divisor > 0,
                dividend <= divisor
            else {
                return nil
            }

            self.init(dividend, in: divisor)
            return
        }

        guard let value = Double(text), value >= 0, value <= 1 else { return nil }

        var dividend = UInt64((value * Double(Self.billion)).rounded())
        var divisor = Self.billion
        while dividend % 10 == 0, divisor > 1 {
            dividend = dividend / 10
            divisor = divisor / 10
        }

        self.init(dividend, in: divisor)
    }

    /// The ratio as a number, or nil if nine decimal places cannot express it exactly.
    package var number: Double? {
        let (product, overflow) = numerator.multipliedReportingOverflow(by: Self.billion)
        guard !overflow, denominator > 0, product % denominator == 0 else { return nil }
        return Double(product / denominator) / Double(Self.billion)
    }

    package var text: String { "\(numerator)/\(denominator)" }
}

extension Ratio: ExpressibleByFloatLiteral {
    /// Creates a ratio from a number such as `0.1`. A fault or a wire rule is rejected if that is not from 0 to 1.
    public init(floatLiteral value: Double) {
        self = Ratio("\(value)") ?? Ratio(0, in: 0)
    }
}
