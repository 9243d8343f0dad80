// SPDX-License-Identifier: MIT

// Foundation exports these names on macOS only, where they can collide with ours.

public struct Selector {}
public struct ObjCBool {}
public struct NSZone {}
public struct ObjCClassList {}
public class `Protocol` {}
public typealias Category = OpaquePointer
public typealias IMP = OpaquePointer
public typealias Ivar = OpaquePointer
public typealias Method = OpaquePointer

public protocol NSObjectProtocol: AnyObject {}

open class NSObject: NSObjectProtocol {
    public init() {}
}
