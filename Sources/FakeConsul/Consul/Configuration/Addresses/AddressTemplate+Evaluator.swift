// SPDX-License-Identifier: MIT

extension AddressTemplate {
    /// Executes a parsed template. Unlike Go, it limits the number of steps and the size of strings.
    struct Evaluator {
        static let maxSteps = 10_000
        /// The size limit for the output and for each computed string, in bytes.
        static let maxTextSize = 1 << 16

        private let functions: AddressFunctions
        /// The variables in scope, the innermost last.
        private var variables: [(name: String, value: Value)]
        private var output = ""
        private var steps = 0

        /// The control flow after a list of nodes.
        private enum Flow {
            case normal, `break`, `continue`
        }

        init(interfaces: NetworkInterfaces) {
            functions = AddressFunctions(interfaces: interfaces)
            variables = [("$", .addresses(interfaces.addresses))]
        }

        mutating func output(of nodes: [Node]) throws(FormatError) -> String {
            _ = try execute(nodes, dot: .addresses(functions.interfaces.addresses))
            return output
        }

        private mutating func countStep() throws(FormatError) {
            steps += 1
            try reject(if: steps > Self.maxSteps, "the template needs more than \(Self.maxSteps) steps")
        }

        static func checkSize(of text: String) throws(FormatError) {
            try reject(
                if: text.utf8.count > maxTextSize,
                "the template produces more than \(maxTextSize) bytes"
            )
        }

        // MARK: Nodes

        private mutating func execute(_ nodes: [Node], dot: Value) throws(FormatError) -> Flow {
            for node in nodes {
                try countStep()
                switch node {
                case .text(let text):
                    output += text
                case .action(let pipeline):
                    let value = try evaluate(pipeline, dot: dot)
                    if pipeline.variables.isEmpty {
                        output += value.text
                    }
                case .control(let keyword, let pipeline, let body, let otherwise):
                    let flow = try execute(keyword, pipeline, body: body, otherwise: otherwise, dot: dot)
                    if flow != .normal {
                        return flow
                    }
                case .break:
                    return .break
                case .continue:
                    return .continue
                }

                try Self.checkSize(of: output)
            }

            return .normal
        }

        private mutating func execute(
            _ keyword: Keyword,
            _ pipeline: Pipeline,
            body: [Node],
            otherwise: [Node],
            dot: Value
        ) throws(FormatError) -> Flow {
            let outerVariables = variables.count
            defer { variables.removeSubrange(outerVariables...) }
            let value = try evaluate(pipeline, dot: dot)
            switch keyword {
            case .if:
                return try execute(value.isTrue ? body : otherwise, dot: dot)
            case .with:
                return try value.isTrue ? execute(body, dot: value) : execute(otherwise, dot: dot)
            case .range:
                let elements = try elements(of: value, variableCount: pipeline.variables.count)
                if elements.isEmpty {
                    return try execute(otherwise, dot: dot)
                }
                try iterate(over: elements, variables: pipeline.variables, body: body)
                return .normal
            }
        }

        private func elements(
            of value: Value,
            variableCount: Int
        ) throws(FormatError) -> AnyCollection<Value> {
            switch value {
            case .addresses(let addresses):
                return AnyCollection(addresses.map(Value.address))
            case .number(let count):
                try reject(
                    if: variableCount > 1,
                    "can't use \(count) to iterate over more than one variable"
                )
                return AnyCollection((0..<max(0, count)).lazy.map(Value.number))
            default:
                throw FormatError("range can't iterate over \(value.text)")
            }
        }

        private mutating func iterate(
            over elements: AnyCollection<Value>,
            variables names: [String],
            body: [Node]
        ) throws(FormatError) {
            let outerVariables = variables.count
            for (index, element) in elements.enumerated() {
                if names.count == 2 {
                    try assign(.number(index), to: names[0])
                }
                if let name = names.last {
                    try assign(element, to: name)
                }

                let flow = try execute(body, dot: element)
                variables.removeSubrange(outerVariables...)

                if flow == .break {
                    return
                }
            }
        }

        // MARK: Variables

        private func position(ofVariable name: String) throws(FormatError) -> Int {
            guard let position = variables.lastIndex(where: { $0.name == name }) else {
                throw FormatError("undefined variable: \(name)")
            }
            return position
        }

        private mutating func assign(_ value: Value, to name: String) throws(FormatError) {
            let position = try position(ofVariable: name)
            variables[position].value = value
        }

        // MARK: Pipelines

        private mutating func evaluate(_ pipeline: Pipeline, dot: Value) throws(FormatError) -> Value {
            var piped: Value?
            for command in pipeline.commands {
                if case .function(let name) = command[0] {
                    piped = try call(
                        name,
                        Array(command.dropFirst()) + (piped.map { [.literal($0)] } ?? []),
                        dot: dot
                    )
                } else {
                    try reject(
                        if: command.count > 1 || piped != nil,
                        "can't give argument to non-function"
                    )
                    piped = try evaluate(command[0], dot: dot)
                }
            }

            let value = piped ?? dot
            for name in pipeline.variables {
                if pipeline.isAssignment {
                    try assign(value, to: name)
                } else {
                    variables.append((name, value))
                }
            }

            return value
        }

        private mutating func evaluate(_ operand: Operand, dot: Value) throws(FormatError) -> Value {
            try countStep()
            switch operand {
            case .literal(let value):
                return value
            case .dot:
                return dot
            case .variable(let name):
                return variables[try position(ofVariable: name)].value
            case .function(let name):
                return try call(name, [], dot: dot)
            case .pipeline(let pipeline):
                return try evaluate(pipeline, dot: dot)
            case .fields(let names, let base):
                var value = try evaluate(base, dot: dot)
                for name in names {
                    try countStep()
                    value = try value.field(name)
                }
                return value
            }
        }

        private mutating func call(
            _ name: String,
            _ operands: [Operand],
            dot: Value
        ) throws(FormatError) -> Value {
            try countStep()
            var arguments: [Value] = []
            for operand in operands {
                let value = try evaluate(operand, dot: dot)
                // `and` and `or` short-circuit.
                if name == "or" && value.isTrue || name == "and" && !value.isTrue {
                    return value
                }
                arguments.append(value)
            }

            let isBuiltin = TemplateBuiltins.names.contains(name)
            let result = try isBuiltin ? TemplateBuiltins.call(name, arguments) : functions.call(name, with: arguments)
            if case .string(let text) = result {
                try Self.checkSize(of: text)
            }

            return result
        }
    }
}

extension AddressTemplate.Value {
    /// Returns a field of the value, or the result of a method without arguments.
    fileprivate func field(_ name: String) throws(FormatError) -> Self {
        switch (self, name) {
        case (.addresses(let addresses), "Len"):
            return .number(addresses.count)
        case (.address(let address), "Name"):
            return .string(address.interface)
        case (.address(let address), "SockAddr"):
            return .network(address.network)
        case (.address, "String"), (.network, "String"), (.ip, "String"):
            return .string(text)
        case (.network(let network), "NetIP"):
            return .ip(network.address)
        case (.network(let network), "Maskbits"):
            return .number(network.prefixLength)
        case (.network(let network), "Network"):
            return .network(IPNetwork(network.first, prefixLength: network.prefixLength))
        case (.network(let network), "Host"):
            return .network(IPNetwork(network.address, prefixLength: network.isV4 ? 32 : 128))
        default:
            throw FormatError("can't evaluate field \(name) in type \(typeName)")
        }
    }
}
