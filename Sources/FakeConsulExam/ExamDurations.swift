// SPDX-License-Identifier: MIT

/// The durations that differ between virtual and real time, in which the user has to wait for them.
struct ExamDurations: Sendable {
    /// The longest time for which the calibration watches the program after its warm-up.
    let observation: Duration
    /// The times to try between the program's read and the samples of its state.
    let settling: [Duration]
    /// Further ones, which are only worth it for a first result.
    let firstSettling: [Duration]

    /// The limits of an ordinary outage.
    let outage: ClosedRange<Duration>
    /// The limit for an outage that a test case extends, and for a blocking query's wait that an outage outlasts.
    let maxExtension: Duration
    /// The time by which a period of random faults outlasts an outage.
    let faultPeriodMargin: Duration
    let freeze: Duration

    /// The longest wait of a blocking query that a run sits out, with the jitter.
    let maxAwaitedWait: Duration
    /// The time for which the new holder of a lock may wait for its predecessor. A lock-delay is at most a minute.
    let takeover: Duration
    /// The time within which a program must react to new data, after a round.
    let reaction: Duration
    /// The time that checks get to notice a fault.
    let detection: Duration
    let progressInterval: Duration

    /// These cover five minutes, which is the longest common cache time and Consul's default wait.
    static let virtual = Self(
        observation: .seconds(660),
        settling: [.seconds(1), .seconds(12), .seconds(75)],
        firstSettling: [.seconds(310)],
        outage: Duration.seconds(75)...Duration.seconds(1_200),
        maxExtension: .seconds(3_600),
        faultPeriodMargin: .seconds(45),
        freeze: .seconds(900),
        maxAwaitedWait: .seconds(320),
        takeover: .seconds(75),
        reaction: .seconds(330),
        detection: .seconds(100),
        progressInterval: .seconds(30)
    )

    static let real = Self(
        observation: .seconds(90),
        settling: [.seconds(1), .seconds(12)],
        firstSettling: [],
        outage: Duration.seconds(40)...Duration.seconds(300),
        maxExtension: .zero,
        faultPeriodMargin: .zero,
        freeze: .seconds(120),
        maxAwaitedWait: .seconds(65),
        takeover: .seconds(20),
        reaction: .seconds(75),
        detection: .seconds(35),
        progressInterval: .seconds(5)
    )
}
