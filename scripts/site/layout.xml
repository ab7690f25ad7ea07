<doxygenlayout version="1.0">
  <navindex>
    <tab type="mainpage" visible="yes" title=""/>
    <tab type="pages" visible="yes" title="" intro=""/>
    <tab type="classlist" visible="yes" title="Classes" intro="The public classes and structs, by namespace."/>
    <tab type="namespacelist" visible="yes" title="Namespaces" intro="Each namespace's page lists its functions, enumerations and constants."/>
    <tab type="filelist" visible="yes" title="Headers" intro="The public headers."/>
    <tab type="user" visible="yes" title="For contributors" url="contributors.html"/>
  </navindex>
</doxygenlayout>
