// SPDX-License-Identifier: MIT

/// Formats and parses UTC timestamps: RFC 3339, Go's `Time.String` and HTTP dates. Times are Unix nanoseconds.
package enum Timestamp {
    package static let zero = "0001-01-01T00:00:00Z"

    /// Formats a time like Go's `RFC3339Nano`: `2026-11-24T10:00:00.123Z`, without trailing zeros in the fraction.
    package static func rfc3339(nanoseconds: Int64) -> String {
        let time = CivilTime(nanoseconds: nanoseconds)
        return "\(time.date)T\(time.clock)\(fraction(UInt64(time.nanosecond), digits: 9))Z"
    }

    /// Formats whole seconds since 1970 in RFC 3339.
    package static func rfc3339(seconds: Int64) -> String {
        let time = CivilTime(seconds: seconds)
        return "\(time.date)T\(time.clock)Z"
    }

    /// Formats a time like Go's `Time.String`: `2026-11-24 10:00:00.123 +0000 UTC`.
    package static func goString(nanoseconds: Int64) -> String {
        let time = CivilTime(nanoseconds: nanoseconds)
        return "\(time.date) \(time.clock)\(fraction(UInt64(time.nanosecond), digits: 9)) +0000 UTC"
    }

    /// Formats a time for HTTP's `Date` header (RFC 9110 §5.6.7): `Tue, 24 Nov 2026 10:00:00 GMT`.
    package static func httpDate(nanoseconds: Int64) -> String {
        httpDate(CivilTime(nanoseconds: nanoseconds))
    }

    package static func httpDate(_ time: CivilTime) -> String {
        let weekday = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"][time.weekday]
        let month = monthNames[time.month - 1]
        return "\(weekday), \(padded(time.day, 2)) \(month) \(padded(time.year, 4)) \(time.clock) GMT"
    }

    package static let monthNames = [
        "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
    ]

    /// Returns a fraction of a second with its point, without trailing zeros. Returns an empty string for zero.
    package static func fraction(_ value: UInt64, digits: Int) -> String {
        guard value != 0 else { return "" }

        var value = value
        var digits = digits
        while value % 10 == 0 {
            value /= 10
            digits -= 1
        }

        return "." + padded(Int(value), digits)
    }

    package static func padded(_ value: Int, _ width: Int) -> String {
        let text = String(value)
        return String(repeating: "0", count: max(0, width - text.utf8.count)) + text
    }
}

/// A date and time in UTC (proleptic Gregorian calendar).
package struct CivilTime {
    package var year = 1970
    package var month = 1
    package var day = 1
    package var hour = 0
    package var minute = 0
    package var second = 0
    package var nanosecond = 0
    /// 0 is Sunday.
    package var weekday = 4

    package init(nanoseconds: Int64) {
        var (seconds, remainder) = nanoseconds.quotientAndRemainder(dividingBy: 1_000_000_000)
        if remainder < 0 {
            seconds = seconds - 1
            remainder = remainder + 1_000_000_000
        }

        self.init(seconds: seconds)
        nanosecond = Int(remainder)
    }

    /// Converts seconds since 1970, which may be outside the range of nanoseconds.
    package init(seconds: Int64) {
        var (days, clock) = Int(seconds).quotientAndRemainder(dividingBy: 86_400)
        if clock < 0 {
            days = days - 1
            clock = clock + 86_400
        }

        hour = clock / 3600
        minute = clock / 60 % 60
        second = clock % 60
        weekday = ((days + 4) % 7 + 7) % 7
        setDate(daysSinceEpoch: days)
    }

    /// Sets the date with the "civil from days" algorithm. Its years start in March, so the leap day comes last.
    private mutating func setDate(daysSinceEpoch days: Int) {
        let shifted = days + 719_468
        let era = (shifted >= 0 ? shifted : shifted - 146_096) / 146_097
        let dayOfEra = shifted - era * 146_097
        let yearOfEra = (dayOfEra - dayOfEra / 1460 + dayOfEra / 36_524 - dayOfEra / 146_096) / 365
        let dayOfYear = dayOfEra - (365 * yearOfEra + yearOfEra / 4 - yearOfEra / 100)
        let marchMonth = (5 * dayOfYear + 2) / 153
        day = dayOfYear - (153 * marchMonth + 2) / 5 + 1
        month = marchMonth < 10 ? marchMonth + 3 : marchMonth - 9
        year = yearOfEra + era * 400 + (month <= 2 ? 1 : 0)
    }

    /// Returns the number of days from 1970-01-01 to a date in the years 0 to 9999.
    package static func daysSinceEpoch(year: Int, month: Int, day: Int) -> Int {
        let marchYear = month <= 2 ? year - 1 : year
        let era = (marchYear >= 0 ? marchYear : marchYear - 399) / 400
        let yearOfEra = marchYear - era * 400
        let dayOfYear = (153 * (month > 2 ? month - 3 : month + 9) + 2) / 5 + day - 1
        let dayOfEra = yearOfEra * 365 + yearOfEra / 4 - yearOfEra / 100 + dayOfYear
        return era * 146_097 + dayOfEra - 719_468
    }

    package static func daysIn(month: Int, of year: Int) -> Int {
        if month != 2 {
            return [4, 6, 9, 11].contains(month) ? 30 : 31
        }
        return year % 4 == 0 && (year % 100 != 0 || year % 400 == 0) ? 29 : 28
    }

    package var date: String {
        "\(Timestamp.padded(year, 4))-\(Timestamp.padded(month, 2))-\(Timestamp.padded(day, 2))"
    }

    package var clock: String {
        "\(Timestamp.padded(hour, 2)):\(Timestamp.padded(minute, 2)):\(Timestamp.padded(second, 2))"
    }
}

extension Timestamp {
    /// Parses an RFC 3339 time. Returns nanoseconds since the Unix epoch, clamped to the range of 64 bits (1677 to
    /// 2262).
    ///
    /// Throws Go's errors: `parsing time "x" as "2006-01-02T15:04:05Z07:00": cannot parse "x" as "2006"`.
    package static func parseRFC3339(_ text: String) throws(FormatError) -> Int64 {
        var reader = RFC3339Reader(text: Array(text.utf8))
        return try reader.read()
    }
}

private struct RFC3339Reader {
    let text: [UInt8]
    var position = 0

    mutating func read() throws(FormatError) -> Int64 {
        let year = try number(4, as: "2006")
        try literal("-")
        let month = try number(2, as: "01", in: 1...12, "month")
        try literal("-")
        let day = try number(2, as: "02")
        try literal("T")
        let hour = try number(2, as: "15", in: 0...23, "hour")
        try literal(":")
        let minute = try number(2, as: "04", in: 0...59, "minute")
        try literal(":")
        let second = try number(2, as: "05", in: 0...59, "second")
        let nanosecond = fraction()
        let offset = try zone()
        guard position == text.count else {
            throw FormatError("parsing time \(quotedText): extra text: \(GoDuration.quoted(text[position...]))")
        }
        guard day >= 1, day <= CivilTime.daysIn(month: month, of: year) else { throw outOfRange("day") }

        let days = CivilTime.daysSinceEpoch(year: year, month: month, day: day)
        let seconds = days * 86_400 + hour * 3600 + minute * 60 + second - offset
        let (scaled, overflow) = Int64(seconds).multipliedReportingOverflow(by: 1_000_000_000)
        let (sum, overflowed) = scaled.addingReportingOverflow(Int64(nanosecond))
        guard overflow || overflowed else { return sum }
        return seconds < 0 ? .min : .max
    }

    private var quotedText: String { GoDuration.quoted(text) }

    private func parseError(from start: Int, as element: String) -> FormatError {
        let layout = "\"2006-01-02T15:04:05Z07:00\""
        let rest = GoDuration.quoted(text[start...])
        return FormatError("parsing time \(quotedText) as \(layout): cannot parse \(rest) as \"\(element)\"")
    }

    private func outOfRange(_ element: String) -> FormatError {
        FormatError("parsing time \(quotedText): \(element) out of range")
    }

    private mutating func literal(_ character: Unicode.Scalar) throws(FormatError) {
        guard position < text.count, text[position] == UInt8(ascii: character) else {
            throw parseError(from: position, as: String(Character(character)))
        }
        position += 1
    }

    private mutating func number(
        _ width: Int,
        as element: String,
        in range: ClosedRange<Int> = 0...9999,
        _ name: String = ""
    ) throws(FormatError) -> Int {
        guard let value = digits(width) else { throw parseError(from: position, as: element) }
        guard range.contains(value) else { throw outOfRange(name) }
        return value
    }

    private mutating func digits(_ width: Int) -> Int? {
        let digits = text[position...].prefix(width)
        guard digits.count == width, digits.allSatisfy(\.isASCIIDigit) else { return nil }
        position += width
        return digits.reduce(0) { $0 * 10 + Int($1 & 15) }
    }

    /// Reads the fraction of a second, if there is one. Returns nanoseconds. Digits after the ninth are ignored.
    private mutating func fraction() -> Int {
        guard position < text.count,
            text[position] == UInt8(ascii: ".") || text[position] == UInt8(ascii: ",")
        else {
            return 0
        }

        let digits = text[(position + 1)...].prefix(while: \.isASCIIDigit)
        if !digits.isEmpty {
            position = digits.endIndex
        }

        return (0..<9).reduce(0) {
            $0 * 10 + ($1 < digits.count ? Int(digits[digits.startIndex + $1] & 15) : 0)
        }
    }

    /// Reads the time zone. Returns seconds east of UTC.
    private mutating func zone() throws(FormatError) -> Int {
        let start = position
        let sign = position < text.count ? text[position] : 0
        position += 1

        if sign == UInt8(ascii: "Z") {
            return 0
        }

        guard sign == UInt8(ascii: "+") || sign == UInt8(ascii: "-"),
            let hours = digits(2),
            position < text.count,
            text[position] == UInt8(ascii: ":")
        else {
            throw parseError(from: start, as: "Z07:00")
        }

        position += 1
        guard let minutes = digits(2) else { throw parseError(from: start, as: "Z07:00") }
        guard hours <= 24 else { throw outOfRange("time zone offset hour") }
        guard minutes <= 60 else { throw outOfRange("time zone offset minute") }
        return (sign == UInt8(ascii: "-") ? -1 : 1) * (hours * 3600 + minutes * 60)
    }
}
