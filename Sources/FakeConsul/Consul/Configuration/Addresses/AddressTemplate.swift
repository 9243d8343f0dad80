// SPDX-License-Identifier: MIT

/// Expands go-sockaddr's templates in settings, such as `{{ GetInterfaceIP "eth0" }}` or
/// `{{ GetAllInterfaces | include "type" "IPv4" | attr "address" }}`.
///
/// It supports Go's pipelines, variables, `if`, `with` and `range`, but not `define`, `template` and `block`. All
/// go-sockaddr functions work, but `math` only for IPv4. `TemplateBuiltins` implements Go's built-in functions.
enum AddressTemplate {
    static func expand(_ text: String, with interfaces: NetworkInterfaces) throws(FormatError) -> String {
        guard text.utf8.contains(UInt8(ascii: "{")) else { return text }

        var parser = Parser(text)
        let nodes: [Node]
        do {
            nodes = try parser.parse()
        } catch {
            let location = "template: sockaddr.Parse:\(parser.line)"
            throw FormatError("unable to parse template \(quoted(text)): \(location): \(error.message)")
        }

        var evaluator = Evaluator(interfaces: interfaces)
        do {
            return try evaluator.output(of: nodes)
        } catch {
            let location = "template: sockaddr.Parse:1: executing \"sockaddr.Parse\""
            throw FormatError("unable to execute sockaddr input \(quoted(text)): \(location): \(error.message)")
        }
    }

    /// A part of a template.
    enum Node {
        case text(String)
        case action(Pipeline)
        case control(Keyword, Pipeline, body: [Node], otherwise: [Node])
        case `break`
        case `continue`
    }

    enum Keyword: String {
        case `if`, with, range
    }

    struct Pipeline {
        /// The variables that the result is assigned to, including their `$`.
        var variables: [String] = []
        /// True for `=`, false for `:=`.
        var isAssignment = false
        /// Functions with their arguments, or single operands. Each gets the previous value as its last argument.
        var commands: [[Operand]] = []
    }

    indirect enum Operand {
        case literal(Value)
        /// The current value, initially the list of all interfaces.
        case dot
        case variable(String)
        case function(String)
        case pipeline(Pipeline)
        /// A chain of fields or methods, as in `$address.SockAddr.NetIP`.
        case fields([String], of: Operand)
    }

    enum Value {
        case string(String)
        case number(Int)
        case bool(Bool)
        case addresses([InterfaceAddress])
        case address(InterfaceAddress)
        /// The `SockAddr` of an address: the address with its network, but without the interface.
        case network(IPNetwork)
        case ip(IPAddress)

        /// True if the value is truthy in `if`, `with`, `and`, `or` and `not`.
        var isTrue: Bool {
            switch self {
            case .string(let text): !text.isEmpty
            case .number(let number): number != 0
            case .bool(let flag): flag
            case .addresses(let addresses): !addresses.isEmpty
            case .address, .network, .ip: true
            }
        }

        /// The printed form. For an interface, Go prints more details than its name. Neither is a valid address.
        var text: String {
            switch self {
            case .string(let text):
                text
            case .number(let number):
                String(number)
            case .bool(let flag):
                String(flag)
            case .addresses(let addresses):
                "[" + addresses.map { Value.address($0).text }.joined(separator: " ") + "]"
            case .address(let address):
                "\(address.network.text) {\(address.interface)}"
            case .network(let network):
                network.text
            case .ip(let address):
                address.description
            }
        }

        /// The name of the value's type in Go's error messages.
        var typeName: String {
            switch self {
            case .string: "string"
            case .number: "int"
            case .bool: "bool"
            case .addresses: "sockaddr.IfAddrs"
            case .address: "sockaddr.IfAddr"
            case .network: "sockaddr.SockAddr"
            case .ip: "*net.IP"
            }
        }
    }

    /// Quotes a string in ASCII, like Go's `%+q`.
    static func quoted(_ text: String) -> String {
        let escaped = text.unicodeScalars.map { scalar in
            if scalar.isASCII {
                return GoQuote.escaped(scalar, quote: "\"")
            }
            let isShort = scalar.value < 0x10000
            return (isShort ? "\\u" : "\\U") + hexadecimal(scalar.value, digits: isShort ? 4 : 8)
        }

        return "\"\(escaped.joined())\""
    }
}
