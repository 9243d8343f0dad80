// SPDX-License-Identifier: MIT

/// Places points in a space so that they have the given distances. In a stable network, network coordinates (Vivaldi)
/// approach the same result, but need packets and contain noise.
///
/// The distance between two points is the sum of their heights and the distance between their vectors in eight
/// dimensions. The height models the latency of a machine's access link. Uniform distances, slow machines and groups of
/// machines are reproduced exactly.
struct NetworkSpace {
    static let dimensions = 8

    struct Point: Equatable, Sendable {
        var vector = [Double](repeating: 0, count: dimensions)
        var height = 0.0
    }

    /// - Parameter distances: A symmetric matrix of distances in seconds, with zeros on the diagonal.
    static func points(_ distances: [[Double]]) -> [Point] {
        let count = distances.count
        guard count > 1 else { return [Point](repeating: Point(), count: count) }

        // Vivaldi moves a single distant point away from the others, so that it stays nearest to itself.
        let detours = (0..<count).map { height(of: $0, distances) }
        let limit = detours.sorted()[count - 2]
        let heights = detours.map { min($0, limit) }
        var residuals = distances
        var greatest = 0.0
        for row in 0..<count {
            for column in 0..<count {
                let residual =
                    row == column
                    ? 0
                    : max(
                        0,
                        distances[row][column] - heights[row] - heights[column]
                    )

                residuals[row][column] = residual
                greatest = max(greatest, residual)
            }
        }

        var points = heights.map { Point(height: rounded($0)) }
        // Treat anything below a nanosecond as zero.
        guard greatest > 1e-9 else { return points }

        for (axis, coordinates) in axes(of: residuals).enumerated() {
            for row in 0..<count {
                points[row].vector[axis] = rounded(coordinates[row])
            }
        }

        return points
    }

    /// Returns the part that a point adds to all of its distances: half of the smallest detour through it (Gromov's
    /// product). If there are many points, only a sample of them is used.
    private static func height(of point: Int, _ distances: [[Double]]) -> Double {
        let others = sample(of: distances.count).filter { $0 != point }
        if others.count < 2 {
            return distances[point][others.first ?? (point == 0 ? 1 : 0)] / 2
        }

        var least = Double.infinity
        for (position, first) in others.enumerated() {
            for second in others[..<position] {
                let detour = distances[point][first] + distances[point][second] - distances[first][second]
                least = min(least, detour / 2)
            }
        }

        return max(0, least)
    }

    private static let sampleSize = 24

    private static func sample(of count: Int) -> [Int] {
        let step = max(1, count / sampleSize)
        return Array(stride(from: 0, to: count, by: step))
    }

    /// Returns the main axes of points with these distances, by classical multidimensional scaling.
    private static func axes(of distances: [[Double]]) -> [[Double]] {
        var products = centred(distances)
        var axes: [[Double]] = []
        while axes.count < dimensions, let axis = principalAxis(of: products) {
            axes.append(axis)
            for row in products.indices {
                for column in products.indices {
                    products[row][column] -= axis[row] * axis[column]
                }
            }
        }

        return axes
    }

    /// Returns the inner products of points that have these distances and are centred on the origin.
    private static func centred(_ distances: [[Double]]) -> [[Double]] {
        let count = Double(distances.count)
        let squares = distances.map { $0.map { $0 * $0 } }
        let means = squares.map { $0.reduce(0, +) / count }
        let mean = means.reduce(0, +) / count
        return squares.enumerated().map { row, values in
            values.enumerated().map { column, value in (means[row] + means[column] - mean - value) / 2 }
        }
    }

    /// Returns the points' coordinates on the axis with the greatest eigenvalue, or nil if no significant axis is left.
    private static func principalAxis(of products: [[Double]]) -> [Double]? {
        // Start with the row of the outermost point, because no significant axis is perpendicular to it.
        guard let start = products.indices.max(by: { products[$0][$0] < products[$1][$1] }) else {
            return nil
        }

        var axis = products[start]
        for _ in 0..<iterations {
            guard let unit = normalized(axis) else { return nil }
            axis = products.map { row in zip(row, unit).reduce(0) { $0 + $1.0 * $1.1 } }
        }

        guard let unit = normalized(axis) else { return nil }

        let value = products.enumerated().reduce(0.0) { sum, row in
            sum + unit[row.offset] * zip(row.element, unit).reduce(0) { $0 + $1.0 * $1.1 }
        }

        // This corresponds to a distance of less than a microsecond.
        guard value > 1e-12 else { return nil }
        return unit.map { $0 * value.squareRoot() }
    }

    private static let iterations = 60

    private static func normalized(_ vector: [Double]) -> [Double]? {
        let length = vector.reduce(0) { $0 + $1 * $1 }.squareRoot()
        guard length > 1e-18 else { return nil }
        return vector.map { $0 / length }
    }

    /// Rounds to nanoseconds, so that equal distances give equal points.
    private static func rounded(_ seconds: Double) -> Double {
        let nanoseconds = (seconds * 1e9).rounded()
        return nanoseconds == 0 ? 0 : nanoseconds / 1e9
    }
}
